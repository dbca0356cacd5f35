#pragma once

#include <string>
#include <string_view>

namespace troupe::ctl {

/// etcdctl's words for a failed call: the bare text of etcd's own errors, else
/// "rpc error: code = Unimplemented desc = ...". `status` is gRPC's number.
std::string call_problem(int status, std::string_view message);

} // namespace troupe::ctl
