#include "apps/troupectl/transfer/metrics_page.hpp"

#include "actors/client/dial/dialing.hpp"
#include "actors/client/dial/tls_layer.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <optional>
#include <poll.h>
#include <stdexcept>

namespace troupe::ctl {

// HTTP/1.0: the answer comes as it is and ends with the connection, so that there is nothing to
// parse; a library for one page would be a tenth of this program's compile time.
std::string fetch_page(const dial::address& from,
                       const std::shared_ptr<const dial::tls_credentials>& credentials,
                       std::chrono::nanoseconds timeout, const std::string& method_and_path,
                       const std::string& headers, const std::string& body) {
  constexpr std::size_t max_bytes = 64 << 20;
  const auto until = std::chrono::steady_clock::now() + timeout;
  const auto socket = dial::open_proxied_socket(from, timeout);
  auto request = method_and_path
                 + " HTTP/1.0\r\nHost: " + (from.unix_path.empty() ? from.name() : "localhost")
                 + "\r\n" + headers + "\r\n" + body;
  std::vector<char> output;
  std::optional<dial::tls_layer> tls;
  if (from.tls)
    tls.emplace(from, credentials, "http/1.1", output);
  else
    output.assign(request.begin(), request.end());
  std::string page;
  std::array<char, 65536> buffer{};
  ssize_t count = 0;
  while (!tls || !tls->ended()) {
    if (std::chrono::steady_clock::now() >= until)
      throw std::runtime_error("timed out waiting for " + from.name());
    const auto sent = ::send(socket.get(), output.data(), output.size(), MSG_NOSIGNAL);
    output.erase(output.begin(), output.begin() + std::max<ssize_t>(sent, 0));
    pollfd readable{.fd = socket.get(), .events = POLLIN};
    if (poll(&readable, 1, 50) <= 0)
      continue;
    count = recv(socket.get(), buffer.data(), buffer.size(), 0);
    if (count <= 0)
      break;
    const std::string_view bytes{buffer.data(), static_cast<std::size_t>(count)};
    page += tls ? tls->receive(bytes, output) : bytes;
    if (tls && tls->established())
      tls->send(std::exchange(request, {}), output);
    if (page.size() > max_bytes)
      throw std::runtime_error("the response is larger than 64 MiB");
  }
  if (tls && !tls->handshake_problem().empty())
    throw std::runtime_error(tls->handshake_problem());
  if (page.empty() || count < 0 || (tls && tls->failed()))
    throw std::runtime_error("lost the connection to " + from.name());
  return page;
}

int http_status(std::string_view response) {
  constexpr auto offset = std::string_view{"HTTP/1.0 "}.size();
  int status = 0;
  if (response.starts_with("HTTP/1.") && response.size() > offset)
    std::from_chars(response.data() + offset, response.data() + response.size(), status);
  return status;
}

std::optional<double> metric_value(std::string_view page, const std::string& name) {
  const auto at = page.starts_with(name + " ") ? 0 : page.find("\n" + name + " ");
  if (at == page.npos)
    return std::nullopt;
  const auto line = page.substr(page.find(' ', at));
  return std::strtod(std::string{line.substr(0, line.find('\n'))}.c_str(), nullptr);
}

} // namespace troupe::ctl
