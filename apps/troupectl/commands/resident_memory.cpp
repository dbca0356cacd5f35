#include "apps/troupectl/commands/resident_memory.hpp"

#include "apps/troupectl/commands/metrics_page.hpp"

#include <cstdlib>
#include <stdexcept>

namespace troupe::ctl {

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
    return resident_memory_in(
      fetch_metrics(options.addresses().at(0), options.credentials, std::chrono::seconds{10}));
  } catch (const std::runtime_error& error) {
    return {0, std::string{"fetch error: "} + error.what()};
  }
}

} // namespace troupe::ctl
