#include "apps/troupectl/connection/endpoint.hpp"

#include "actors/grpc/code_names.hpp"

namespace troupe::ctl {

parsed_endpoints parse_endpoints(std::span<const std::string> endpoints, bool tls_by_default) {
  auto addresses = dial::parse_addresses(endpoints, tls_by_default);
  parsed_endpoints result;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    if (addresses[i].is_well_formed())
      result.addresses.push_back(std::move(addresses[i]));
    else
      result.problems.push_back(dial::malformed_endpoint(endpoints[i]));
  }
  return result;
}

std::string call_problem(int status, std::string_view message) {
  if (message.starts_with("etcdserver: "))
    return std::string{message};
  auto known = status >= 0 && status < static_cast<int>(grpc_code_names.size());
  auto name = known ? std::string{grpc_code_names[status]} : "Code(" + std::to_string(status) + ")";
  return "rpc error: code = " + name + " desc = " + std::string{message};
}

} // namespace troupe::ctl
