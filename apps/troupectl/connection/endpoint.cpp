#include "apps/troupectl/connection/endpoint.hpp"

#include <array>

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
  static constexpr std::array<std::string_view, 17> names{
    "OK",       "Canceled",        "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",   "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",      "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated",
  };
  if (message.starts_with("etcdserver: "))
    return std::string{message};
  auto known = status >= 0 && status < static_cast<int>(names.size());
  auto name = known ? std::string{names[status]} : "Code(" + std::to_string(status) + ")";
  return "rpc error: code = " + name + " desc = " + std::string{message};
}

} // namespace troupe::ctl
