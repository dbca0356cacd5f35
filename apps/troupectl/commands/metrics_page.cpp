#include "apps/troupectl/commands/metrics_page.hpp"

#include "actors/client/dial/transport.hpp"

#include <array>
#include <stdexcept>

namespace troupe::ctl {

// HTTP/1.0: the answer comes as it is and ends with the connection, so that there is nothing to
// parse; a library for one page would be a tenth of this program's compile time.
std::string fetch_metrics(const dial::address& from, const dial::tls_credentials* credentials,
                          std::chrono::nanoseconds timeout) {
  constexpr std::size_t max_bytes = 64 << 20;
  const auto until = std::chrono::steady_clock::now() + timeout;
  dial::transport connection{from, credentials, "http/1.1", until};
  const auto host = from.unix_path.empty() ? from.name() : "localhost";
  connection.send_all("GET /metrics HTTP/1.0\r\nHost: " + host + "\r\n\r\n", until);
  std::string page;
  std::array<std::uint8_t, 65536> buffer{};
  while (const auto count = connection.receive_some(buffer, until)) {
    page.append(reinterpret_cast<const char*>(buffer.data()), count);
    if (page.size() > max_bytes)
      throw std::runtime_error("the /metrics response is larger than 64 MiB");
  }
  return page;
}

} // namespace troupe::ctl
