#include "apps/troupectl/etcdctl/resident_memory.hpp"

#include "apps/troupectl/transfer/metrics_page.hpp"

#include <stdexcept>

namespace troupe::ctl {

resident_memory resident_memory_in(std::string_view page) {
  if (const auto bytes = metric_value(page, "process_resident_memory_bytes"))
    return {*bytes, {}};
  return {0, "could not find: process_resident_memory_bytes"};
}

resident_memory resident_memory_of(const client_options& options) {
  try {
    return resident_memory_in(
      fetch_page(options.addresses().at(0), options.credentials, std::chrono::seconds{10}));
  } catch (const std::runtime_error& error) {
    return {0, std::string{"fetch error: "} + error.what()};
  }
}

} // namespace troupe::ctl
