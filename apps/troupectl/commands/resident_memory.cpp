#include "apps/troupectl/commands/resident_memory.hpp"

#include "actors/client/dial/transport.hpp"

#include <array>
#include <cstdlib>
#include <stdexcept>

namespace troupe::ctl {

namespace {

// HTTP/1.0: the answer comes as it is and ends with the connection, so that there is nothing to
// parse; a library for one page would be a tenth of this program's compile time.
std::string fetch_metrics(const dial::address& from, const dial::tls_credentials* credentials) {
  constexpr std::size_t max_bytes = 64 << 20;
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{10};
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

} // namespace

resident_memory resident_memory_in(std::string_view page) {
  constexpr std::string_view name = "process_resident_memory_bytes ";
  auto at = page.starts_with(name) ? 0 : page.find("\n" + std::string{name});
  if (at == page.npos)
    return {0, "could not find: process_resident_memory_bytes"};
  auto line = page.substr(page.find(name, at) + name.size());
  return {std::strtod(std::string{line.substr(0, line.find('\n'))}.c_str(), nullptr), {}};
}

resident_memory resident_memory_of(const client_options& options) {
  try {
    return resident_memory_in(fetch_metrics(options.addresses().at(0), options.credentials.get()));
  } catch (const std::runtime_error& error) {
    return {0, std::string{"fetch error: "} + error.what()};
  }
}

} // namespace troupe::ctl
