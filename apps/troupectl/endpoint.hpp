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

/// Parses endpoints as dial::parse_addresses does, and also accepts etcdctl's other spellings:
/// ":2379", a service name as the port, and an HTTP URL with an upper-case scheme, a user or a
/// query.
parsed_endpoints parse_endpoints(std::span<const std::string> endpoints, bool tls_by_default);

/// etcdctl's words for a failed call: the bare text of etcd's own errors, else
/// "rpc error: code = Unimplemented desc = ...". `status` is gRPC's number.
std::string call_problem(int status, std::string_view message);

} // namespace troupe::ctl
