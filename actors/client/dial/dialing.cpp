#include "actors/client/dial/dialing.hpp"

#include "actors/client/dial/http_proxy.hpp"
#include "actors/net/dns_query.hpp"
#include "actors/runtime/monotonic_clock.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <iterator>
#include <poll.h>
#include <stdexcept>

namespace troupe::dial {

namespace {

/// See `address::dns_server`.
std::vector<peer::socket_address> look_up_at(const std::string& server, const host_and_port& name,
                                             std::string& why) {
  const auto colon = server.find(':');
  const auto port = parse_port(colon == server.npos ? "53" : server.substr(colon + 1));
  sockaddr_in at{.sin_family = AF_INET, .sin_port = htons(port.value_or(0))};
  inet_pton(AF_INET, server.substr(0, colon).c_str(), &at.sin_addr);
  std::vector<peer::socket_address> result;
  const auto collect = [&](const ns_msg&, const ns_rr& record) {
    const bool is_ipv4 = ns_rr_type(record) == ns_t_a;
    if (ns_rr_rdlen(record) != (is_ipv4 ? NS_INADDRSZ : NS_IN6ADDRSZ))
      return;
    std::array<char, INET6_ADDRSTRLEN> text{};
    inet_ntop(is_ipv4 ? AF_INET : AF_INET6, ns_rr_rdata(record), text.data(), text.size());
    std::ranges::copy(peer::look_up({text.data(), name.port}, why), std::back_inserter(result));
  };
  const auto error = peer::query_dns(name.host, ns_t_a, collect, &at);
  peer::query_dns(name.host, ns_t_aaaa, collect, &at);
  if (result.empty())
    why = "failed to resolve " + name.host + " at " + server + ": " + error;
  return result;
}

} // namespace

std::shared_ptr<peer::dialer> make_dialer(const address& to, std::chrono::nanoseconds timeout,
                                          std::chrono::nanoseconds silence) {
  using namespace std::chrono;
  const auto limited = [](nanoseconds span, nanoseconds most) {
    return ceil<milliseconds>(std::clamp<nanoseconds>(span, 1s, most));
  };
  const auto patience = limited(timeout, 30s);
  // A resolver runs one lookup at a time.
  auto rotating = [server = to.dns_server, turn = std::make_shared<std::ptrdiff_t>()](
                    const host_and_port& name, std::string& why) {
    auto found = server.empty() ? peer::look_up(name, why) : look_up_at(server, name, why);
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

unique_socket open_proxied_socket(const address& to, std::chrono::nanoseconds timeout) {
  const auto proxy = proxy_for(to);
  if (!proxy)
    return open_socket(to, timeout);
  if (!proxy->problem.empty())
    throw std::runtime_error{proxy->problem};
  const auto until = std::chrono::steady_clock::now() + timeout;
  auto socket = open_socket(proxy->at, timeout);
  proxy_handshake handshake{*proxy, to};
  const auto request = handshake.request();
  ::send(socket.get(), request.data(), request.size(), MSG_NOSIGNAL);
  std::array<char, 1024> buffer{};
  while (std::chrono::steady_clock::now() < until) {
    pollfd readable{.fd = socket.get(), .events = POLLIN};
    if (::poll(&readable, 1, 50) <= 0)
      continue;
    const auto count = ::recv(socket.get(), buffer.data(), buffer.size(), 0);
    if (count <= 0)
      throw std::runtime_error{handshake.error("it closed the connection")};
    if (std::string_view bytes{buffer.data(), static_cast<std::size_t>(count)};
        handshake.receive(bytes))
      return socket;
  }
  throw std::runtime_error{handshake.error("CONNECT timed out")};
}

} // namespace troupe::dial
