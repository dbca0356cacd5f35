#include "actors/client/transport/retry_rules.hpp"

#include "actors/client/dial/token_errors.hpp"
#include "messages/rpc_table.hpp"
#include "messages/wire_reader.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

namespace troupe::clients {

namespace {

/// Field numbers of messages/proto/rpc.proto and keys.proto.
constexpr std::uint64_t range_serializable = 7;
constexpr std::uint64_t list_serializable = 6;
constexpr std::uint64_t member_list_linearizable = 1;
constexpr std::uint64_t txn_success = 2;
constexpr std::uint64_t txn_failure = 3;
constexpr std::uint64_t operation_range = 1;
constexpr std::uint64_t operation_txn = 4;

/// Reads the wire format, because parsing would copy the keys and values.
bool has_flag(std::string_view message, std::uint64_t number) {
  bool set = false;
  etcd::wire_reader in{message};
  while (in.next())
    if (in.field() == number)
      set = in.number() != 0;
  return set && !in.failed();
}

bool is_serializable_range(std::string_view range) {
  return has_flag(range, range_serializable);
}

/// Returns whether each operation is a range that `accepts`, or a transaction of such within
/// `max_nesting`. An operation of an unknown type, or of none, counts as a write.
bool has_only_ranges(std::string_view txn, bool (*accepts)(std::string_view), int max_nesting) {
  etcd::wire_reader in{txn};
  while (in.next()) {
    if (in.field() != txn_success && in.field() != txn_failure)
      continue;
    etcd::wire_reader op{in.bytes()};
    const bool is_accepted = op.next()
                             && (op.field() == operation_range
                                   ? accepts(op.bytes())
                                   : op.field() == operation_txn && max_nesting > 0
                                       && has_only_ranges(op.bytes(), accepts, max_nesting - 1));
    if (!is_accepted || op.next() || op.failed())
      return false;
  }
  return !in.failed();
}

/// Some errors that look like refusals are missing. etcd applies the write that exceeds its quota
/// and then returns `no_space`. It may forward a promotion twice, and return `member_not_learner`
/// for the second. `leader_changed` and `stopped` can end a request that is in progress.
constexpr auto refusals = std::to_array<errc>({
  errc::empty_key,
  errc::key_not_found,
  errc::value_provided,
  errc::lease_provided,
  errc::too_many_ops,
  errc::duplicate_key,
  errc::invalid_sort_option,
  errc::invalid_client_api_version,
  errc::compacted,
  errc::future_revision,
  errc::lease_not_found,
  errc::lease_exists,
  errc::lease_ttl_too_large,
  errc::request_too_large,
  errc::message_too_large,
  errc::too_many_requests,
  errc::member_not_found,
  errc::member_exists,
  errc::peer_url_exists,
  errc::member_bad_urls,
  errc::learner_not_ready,
  errc::too_many_learners,
  errc::not_enough_started_members,
  errc::bad_leader_transferee,
  errc::not_supported_for_learner,
  errc::corrupt,
  errc::no_leader,
  errc::not_leader,
  errc::unhealthy,
  errc::auth_not_enabled,
  errc::wrong_downgrade_version_format,
  errc::invalid_downgrade_target,
  errc::downgrade_in_progress,
  errc::no_downgrade_in_progress,
  errc::permission_denied,
  errc::not_elected,
  errc::leadership_missing,
  errc::user_empty,
  errc::invalid_auth_token,
  errc::auth_old_revision,
  errc::invalid_password,
  errc::invalid_auth_management,
  errc::root_user_missing,
  errc::root_role_missing,
  errc::user_exists,
  errc::user_not_found,
  errc::role_empty,
  errc::role_exists,
  errc::role_not_found,
  errc::role_not_granted,
  errc::permission_not_given,
  errc::permission_not_granted,
  errc::gateway_common_name,
  errc::not_serving,
  errc::other_cluster,
});

} // namespace

bool is_read_only(rpc_method method, std::string_view request) {
  if (method != rpc_method::kv_txn)
    return never_writes(method);
  constexpr int max_nesting = 15;
  return has_only_ranges(request, [](std::string_view) { return true; }, max_nesting);
}

bool needs_leader(rpc_method method, std::string_view request) {
  switch (method) {
  case rpc_method::kv_range:
    return !is_serializable_range(request);
  case rpc_method::keys_list:
    return !has_flag(request, list_serializable);
  case rpc_method::kv_txn:
    return !has_only_ranges(request, is_serializable_range, 0);
  case rpc_method::cluster_member_list:
    return has_flag(request, member_list_linearizable);
  default:
    return rule_of(method).leader == rpc_leader::leader_required;
  }
}

bool is_refusal(rpc_method method, const call_status& status) {
  if (status.code == grpc_code::unimplemented)
    return true;
  // Lock and Campaign write a key and then wait. The errors of their steps arrive without a code,
  // and may follow the write.
  const auto& rule = rule_of(method);
  const bool has_steps = rule.path == rpc_path::recipe && rule.duration == rpc_duration::endless;
  if (has_steps && status.code == grpc_code::unknown)
    return false;
  return dial::is_token_error(status.message)
         || std::ranges::contains(refusals, errc_of(status.message));
}

} // namespace troupe::clients
