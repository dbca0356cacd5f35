#pragma once

#include "apps/troupectl/connection/client.hpp"

#include <string>

namespace troupe::ctl {

/// Calls a method that only Troupe has.
/// @param feature completes "the server has no".
/// @throws command_failed if the server lacks the method, and call_failed.
template <class Response>
Response call_own(client& server, rpc_method method, const google::protobuf::Message& request,
                  const std::string& feature) {
  Response response;
  try {
    server.call(method, request, response, server.options().command_timeout);
  } catch (const call_failed& error) {
    if (static_cast<grpc_code>(error.status) != grpc_code::unimplemented)
      throw;
    throw command_failed(exit_bad_feature,
                         "the server has no " + feature + ": it is etcd, or an older Troupe");
  }
  return response;
}

} // namespace troupe::ctl
