#pragma once

#include <array>
#include <string_view>

namespace troupe {

/// The names of gRPC's status codes as grpc-go prints them, by number.
inline constexpr std::array<std::string_view, 17> grpc_code_names{
  "OK",       "Canceled",        "Unknown",          "InvalidArgument",   "DeadlineExceeded",
  "NotFound", "AlreadyExists",   "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
  "Aborted",  "OutOfRange",      "Unimplemented",    "Internal",          "Unavailable",
  "DataLoss", "Unauthenticated",
};

} // namespace troupe
