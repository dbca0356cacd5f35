#include "actors/client/dial/dialing.hpp"

#include "actors/runtime/monotonic_clock.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::dial {

std::shared_ptr<peer::dialer> make_dialer(const address& to, std::chrono::nanoseconds timeout,
                                          std::chrono::nanoseconds silence) {
  using namespace std::chrono;
  const auto limited = [](nanoseconds span, nanoseconds most) {
    return ceil<milliseconds>(std::clamp<nanoseconds>(span, 1s, most));
  };
  const auto patience = limited(timeout, 30s);
  // A resolver runs one lookup at a time.
  auto rotating = [turn = std::make_shared<std::ptrdiff_t>()](const host_and_port& name,
                                                              std::string& why) {
    auto found = peer::look_up(name, why);
    if (!found.empty())
      std::ranges::rotate(found, found.begin() + (*turn)++ % std::ssize(found));
    return found;
  };
  constexpr std::uint16_t https_port = 443;
  const peer::endpoint target{.where = {to.host, parse_port(to.port).value_or(https_port)},
                              .unix_path = to.unix_path};
  return std::make_shared<peer::dialer>(
    std::vector{target},
    peer::dialer::options{.interval = std::max(250ms, patience / 16),
                          .patience = patience,
                          .silence = limited(silence, 8h)},
    std::make_shared<monotonic_clock>(), nullptr, std::move(rotating));
}

std::string dial_error(const std::string& why) {
  return why.starts_with("failed to ") ? why : "cannot connect to " + why;
}

unique_socket open_socket(const address& to, std::chrono::nanoseconds timeout) {
  std::string why;
  auto opened = make_dialer(to, timeout, timeout)->dial(why);
  if (!opened)
    throw std::runtime_error{dial_error(why)};
  return std::move(opened->socket);
}

} // namespace troupe::dial
