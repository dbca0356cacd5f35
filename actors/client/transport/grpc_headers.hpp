#pragma once

#include "actors/client/transport/channel.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// The client's side of gRPC's mapping to HTTP/2 headers and error codes.
namespace troupe::clients {

/// Returns "/service/method". It stays valid until the process ends.
const std::string& path_of(rpc_method method);

/// Returns why the token or the metadata cannot be sent, or an empty string.
std::string metadata_problem(const call_headers& headers);

/// Returns the value of `grpc-timeout`, rounded up so that the client's deadline passes first.
std::string grpc_timeout_of(std::chrono::nanoseconds left);

/// Returns the status of a call whose stream was closed with an HTTP/2 error code.
call_status status_of_reset(std::uint32_t error_code);

/// What a client needs of the headers and trailers of a response.
struct response_headers {
  void add(std::string_view name, std::string_view value);

  /// Returns whether the response comes from something other than a gRPC server, such as a proxy.
  bool is_foreign() const {
    return http_status > 200 || (http_status == 200 && !is_grpc);
  }

  /// Returns the status of a response that is complete or foreign.
  call_status status() const;

  /// 0 before the headers.
  int http_status = 0;
  bool is_grpc = false;
  bool gzip = false;
  std::optional<grpc_code> code;
  std::string message;
};

} // namespace troupe::clients
