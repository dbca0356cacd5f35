#pragma once

#include "actors/client/dial/address.hpp"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::ctl {

struct parsed_endpoints {
  std::vector<dial::address> addresses; // of the well-formed endpoints
  std::vector<std::string> problems;    // an error message for each of the others
};

/// See dial::parse_addresses.
parsed_endpoints parse_endpoints(std::span<const std::string> endpoints, bool tls_by_default);

/// etcdctl's words for a failed call: the bare text of etcd's own errors, else
/// "rpc error: code = Unimplemented desc = ...". `status` is gRPC's number.
std::string call_problem(int status, std::string_view message);

} // namespace troupe::ctl
