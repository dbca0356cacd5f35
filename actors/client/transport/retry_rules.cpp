#include "actors/client/transport/retry_rules.hpp"

#include "actors/client/dial/token_errors.hpp"
#include "actors/client/transport/call_of.hpp"
#include "messages/proto/keys.pb.h"
#include "messages/read_only_txn.hpp"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <array>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

namespace troupe::clients {

namespace {

struct wire_field {
  int number = 0;
  std::uint64_t varint = 0;
  std::string_view bytes;
};

/// Returns whether `message` is well-formed and `accept` holds for each of its fields. This is
/// cheaper than parsing, which would copy the keys and values.
template <class Predicate>
bool all_fields(std::string_view message, Predicate accept) {
  using wire = google::protobuf::internal::WireFormatLite;
  const auto size = static_cast<int>(message.size());
  google::protobuf::io::CodedInputStream in{reinterpret_cast<const std::uint8_t*>(message.data()),
                                            size};
  while (in.CurrentPosition() < size) {
    const auto tag = in.ReadTag();
    wire_field field{.number = wire::GetTagFieldNumber(tag)};
    bool valid = false;
    if (wire::GetTagWireType(tag) == wire::WIRETYPE_VARINT) {
      valid = in.ReadVarint64(&field.varint);
    } else if (int length = 0; wire::GetTagWireType(tag) == wire::WIRETYPE_LENGTH_DELIMITED) {
      valid = in.ReadVarintSizeAsInt(&length) && in.Skip(length);
      if (valid)
        field.bytes = message.substr(in.CurrentPosition() - length, length);
    } else {
      valid = wire::SkipField(&in, tag);
    }
    if (!valid || field.number == 0 || !accept(field))
      return false;
  }
  return true;
}

bool has_flag(std::string_view message, int number) {
  bool set = false;
  const bool valid = all_fields(message, [&](const wire_field& field) {
    if (field.number == number)
      set = field.varint != 0;
    return true;
  });
  return valid && set;
}

bool is_serializable_range(std::string_view range) {
  return has_flag(range, pb::RangeRequest::kSerializableFieldNumber);
}

/// Returns whether `accept` holds for each operation in both branches of a transaction.
template <class Predicate>
bool all_operations(std::string_view txn, Predicate accept) {
  return all_fields(txn, [&](const wire_field& field) {
    const bool is_operation = field.number == pb::TxnRequest::kSuccessFieldNumber
                              || field.number == pb::TxnRequest::kFailureFieldNumber;
    return !is_operation || all_fields(field.bytes, accept);
  });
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
});

} // namespace

bool is_read_only(rpc_method method, std::string_view request) {
  if (method != rpc_method::kv_txn)
    return never_writes(method);
  constexpr int max_nesting = 15;
  pb::TxnRequest txn;
  return txn.ParseFromArray(request.data(), static_cast<int>(request.size()))
         && is_read_only_txn(txn, max_nesting);
}

bool needs_leader(rpc_method method, std::string_view request) {
  switch (method) {
  case rpc_method::kv_range:
    return !is_serializable_range(request);
  case rpc_method::keys_list:
    return !has_flag(request, troupepb::ListRequest::kSerializableFieldNumber);
  case rpc_method::kv_txn:
    return !all_operations(request, [](const wire_field& op) {
      return op.number == pb::RequestOp::kRequestRangeFieldNumber
             && is_serializable_range(op.bytes);
    });
  case rpc_method::cluster_member_list:
    return has_flag(request, pb::MemberListRequest::kLinearizableFieldNumber);
  default:
    return rule_of(method).leader == rpc_leader::leader_required;
  }
}

bool is_refusal(rpc_method method, const call_status& status) {
  if (status.code == grpc_code::unimplemented)
    return true;
  // These calls write a key and then wait. The errors of their steps arrive without a code, and may
  // follow the write.
  const bool has_steps = method == rpc_method::lock_lock || method == rpc_method::election_campaign;
  if (has_steps && status.code == grpc_code::unknown)
    return false;
  // Only the text is compared: the codes differ between etcd's releases.
  return dial::is_token_error(status.message)
         || status.message.starts_with(status_of(errc::message_too_large).text)
         || std::ranges::any_of(refusals,
                                [&](errc one) { return status.message == status_of(one).text; });
}

} // namespace troupe::clients
