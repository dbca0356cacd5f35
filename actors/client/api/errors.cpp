#include "actors/client/api/errors.hpp"

#include <array>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::clients {

namespace {

/// etcd's gRPC codes do not identify these errors; only their texts do.
constexpr auto codes_by_cause = std::to_array<std::pair<errc, kv::error_code>>({
  {errc::compacted, kv::error_code::compacted},
  {errc::future_revision, kv::error_code::future_revision},
  {errc::lease_not_found, kv::error_code::lease_not_found},
  {errc::lease_ttl_too_large, kv::error_code::invalid_argument},
  {errc::message_too_large, kv::error_code::invalid_argument},
  {errc::no_space, kv::error_code::no_space},
  {errc::too_many_requests, kv::error_code::overloaded},
  {errc::other_cluster, kv::error_code::lock_lost},
  {errc::permission_denied, kv::error_code::permission_denied},
  {errc::user_empty, kv::error_code::unauthenticated},
  {errc::auth_failed, kv::error_code::unauthenticated},
  {errc::auth_old_revision, kv::error_code::unauthenticated},
  {errc::invalid_auth_token, kv::error_code::unauthenticated},
  {errc::no_password_user, kv::error_code::unauthenticated},
  {errc::user_not_found, kv::error_code::not_found},
  {errc::role_not_found, kv::error_code::not_found},
  {errc::user_exists, kv::error_code::already_exists},
  {errc::role_exists, kv::error_code::already_exists},
  {errc::timeout, kv::error_code::timeout},
  {errc::timeout_leader_failure, kv::error_code::timeout},
  {errc::timeout_connection_lost, kv::error_code::timeout},
  {errc::timeout_waiting_for_apply, kv::error_code::timeout},
  {errc::timeout_leader_transfer, kv::error_code::timeout},
});

kv::error_code code_of(grpc_code code, std::string_view message) {
  const auto cause = cause_of(message);
  for (const auto& [known, result] : codes_by_cause)
    if (cause == known)
      return result;
  switch (code) {
  case grpc_code::unavailable:
    return kv::error_code::unavailable;
  case grpc_code::deadline_exceeded:
    return kv::error_code::timeout;
  case grpc_code::invalid_argument:
    return kv::error_code::invalid_argument;
  case grpc_code::resource_exhausted:
    return kv::error_code::overloaded;
  case grpc_code::unauthenticated:
    return kv::error_code::unauthenticated;
  case grpc_code::permission_denied:
    return kv::error_code::permission_denied;
  default:
    return kv::error_code::other;
  }
}

} // namespace

kv::error error_of(const call_status& status) {
  const auto outcome = status.not_executed ? kv::outcome::not_executed : kv::outcome::unknown;
  if (!status.connection_problem.empty())
    return kv::error{kv::error_code::unavailable,
                     "no endpoint is reachable: " + status.connection_problem, outcome};
  return kv::error{code_of(status.code, status.message), status.message, outcome};
}

kv::error read_error_of(call_status status) {
  status.not_executed = true;
  return error_of(status);
}

kv::error lease_not_renewed() {
  return kv::error{kv::error_code::unavailable,
                   "the lease may have expired: no renewal succeeded within its TTL"};
}

kv::error error_of(const wire::watch_response& canceled) {
  if (canceled.compact_revision != 0)
    return kv::error{kv::error_code::compacted, std::string{status_of(errc::compacted).text}
                                                  + "; the oldest revision is "
                                                  + std::to_string(canceled.compact_revision)};
  const auto& reason = canceled.cancel_reason;
  return kv::error{code_of(grpc_code::unknown, reason),
                   "the server canceled the watch" + (reason.empty() ? "" : ": " + reason)};
}

} // namespace troupe::clients
