#include "actors/client/api/proto_mapping.hpp"

#include "messages/cluster_condition.hpp"

#include <algorithm>
#include <google/protobuf/unknown_field_set.h>
#include <utility>

namespace troupe::clients {

namespace {

pb::Compare compare_of(const kv::condition& condition) {
  using field = kv::condition::field;
  using relation = kv::condition::relation;
  pb::Compare result;
  result.set_key(condition.keys.key);
  result.set_range_end(condition.keys.range_end);
  switch (condition.expected) {
  case relation::equal:
    result.set_result(pb::Compare::EQUAL);
    break;
  case relation::not_equal:
    result.set_result(pb::Compare::NOT_EQUAL);
    break;
  case relation::less:
    result.set_result(pb::Compare::LESS);
    break;
  case relation::greater:
    result.set_result(pb::Compare::GREATER);
    break;
  }
  switch (condition.target) {
  case field::value:
    result.set_target(pb::Compare::VALUE);
    result.set_value(condition.text);
    break;
  case field::version:
    result.set_target(pb::Compare::VERSION);
    result.set_version(condition.number);
    break;
  case field::create_revision:
    result.set_target(pb::Compare::CREATE);
    result.set_create_revision(condition.number);
    break;
  case field::mod_revision:
    result.set_target(pb::Compare::MOD);
    result.set_mod_revision(condition.number);
    break;
  case field::lease:
    result.set_target(pb::Compare::LEASE);
    result.set_lease(condition.number);
    break;
  }
  return result;
}

pb::RequestOp request_op_of(const kv::operation& step) {
  pb::RequestOp result;
  if (const auto* put = std::get_if<kv::put>(&step))
    *result.mutable_request_put() = to_proto(*put);
  else if (const auto* get = std::get_if<kv::get>(&step))
    *result.mutable_request_range() = to_proto(*get);
  else if (const auto* range = std::get_if<kv::range>(&step))
    *result.mutable_request_range() = to_proto(*range);
  else
    *result.mutable_request_delete_range() = to_proto(std::get<kv::erase>(step));
  return result;
}

std::vector<kv::entry> entries_of(google::protobuf::RepeatedPtrField<mvccpb::KeyValue>& pairs) {
  std::vector<kv::entry> result;
  result.reserve(static_cast<std::size_t>(pairs.size()));
  for (auto& pair : pairs)
    result.push_back(entry_of(pair));
  return result;
}

} // namespace

pb::PutRequest to_proto(const kv::put& request) {
  pb::PutRequest result;
  result.set_key(request.key);
  result.set_value(request.value);
  result.set_lease(request.lease.value);
  result.set_prev_kv(request.with_previous);
  return result;
}

pb::RangeRequest to_proto(const kv::get& request) {
  return to_proto(kv::range{
    .keys = request.key, .revision = request.revision, .serializable = request.serializable});
}

pb::RangeRequest to_proto(const kv::range& request) {
  pb::RangeRequest result;
  result.set_key(request.keys.key);
  result.set_range_end(request.keys.range_end);
  result.set_limit(request.limit);
  result.set_revision(request.revision);
  result.set_keys_only(request.keys_only);
  result.set_count_only(request.count_only);
  result.set_serializable(request.serializable);
  return result;
}

pb::DeleteRangeRequest to_proto(const kv::erase& request) {
  pb::DeleteRangeRequest result;
  result.set_key(request.keys.key);
  result.set_range_end(request.keys.range_end);
  result.set_prev_kv(request.with_previous);
  return result;
}

pb::TxnRequest to_proto(const kv::txn& request) {
  pb::TxnRequest result;
  for (const auto& condition : request.conditions) {
    *result.add_compare() = compare_of(condition);
    if (condition.cluster != cluster_id{})
      pb::TxnRequest::GetReflection()->MutableUnknownFields(&result)->AddVarint(
        txn_cluster_field, condition.cluster.value);
  }
  for (const auto& step : request.on_success)
    *result.add_success() = request_op_of(step);
  for (const auto& step : request.on_failure)
    *result.add_failure() = request_op_of(step);
  return result;
}

kv::put_result put_result_of(pb::PutResponse& response) {
  kv::put_result result{.revision = response.header().revision()};
  if (response.has_prev_kv())
    result.previous = entry_of(*response.mutable_prev_kv());
  return result;
}

kv::get_result get_result_of(pb::RangeResponse& response) {
  kv::get_result result{.revision = response.header().revision()};
  if (!response.kvs().empty())
    result.found = entry_of(*response.mutable_kvs(0));
  return result;
}

kv::range_result range_result_of(const kv::range& request, pb::RangeResponse& response) {
  kv::range_result result{.revision =
                            request.revision > 0 ? request.revision : response.header().revision(),
                          .entries = entries_of(*response.mutable_kvs()),
                          .count = response.count()};
  if (response.more() && !result.entries.empty()) {
    result.next = request;
    result.next->keys.key = result.entries.back().key + '\0';
    result.next->revision = result.revision;
  }
  return result;
}

kv::erase_result erase_result_of(pb::DeleteRangeResponse& response) {
  return {.revision = response.header().revision(),
          .deleted = response.deleted(),
          .previous = entries_of(*response.mutable_prev_kvs())};
}

kv::txn_result txn_result_of(const kv::txn& request, pb::TxnResponse& response) {
  kv::txn_result result{.revision = response.header().revision(),
                        .succeeded = response.succeeded()};
  const auto& steps = result.succeeded ? request.on_success : request.on_failure;
  const auto count = std::min(steps.size(), static_cast<std::size_t>(response.responses_size()));
  for (std::size_t i = 0; i < count; ++i) {
    auto& op = *response.mutable_responses(static_cast<int>(i));
    if (std::holds_alternative<kv::put>(steps[i]))
      result.results.emplace_back(put_result_of(*op.mutable_response_put()));
    else if (std::holds_alternative<kv::get>(steps[i]))
      result.results.emplace_back(get_result_of(*op.mutable_response_range()));
    else if (const auto* range = std::get_if<kv::range>(&steps[i]))
      result.results.emplace_back(range_result_of(*range, *op.mutable_response_range()));
    else
      result.results.emplace_back(erase_result_of(*op.mutable_response_delete_range()));
  }
  return result;
}

kv::entry entry_of(mvccpb::KeyValue& pair) {
  return {.key = std::move(*pair.mutable_key()),
          .value = std::move(*pair.mutable_value()),
          .create_revision = pair.create_revision(),
          .mod_revision = pair.mod_revision(),
          .version = pair.version(),
          .lease = {pair.lease()}};
}

kv::event event_of(mvccpb::Event& event) {
  kv::event result{.deleted = event.type() == mvccpb::Event::DELETE,
                   .current = entry_of(*event.mutable_kv())};
  if (event.has_prev_kv())
    result.previous = entry_of(*event.mutable_prev_kv());
  return result;
}

kv::member member_of(const pb::Member& member) {
  return {.id = {member.id()},
          .name = member.name(),
          .peer_urls = {member.peerurls().begin(), member.peerurls().end()},
          .client_urls = {member.clienturls().begin(), member.clienturls().end()},
          .learner = member.islearner()};
}

kv::cluster_status cluster_status_of(const cluster_view& view) {
  kv::cluster_status result{.leader = {view.leader}, .term = view.term};
  for (const auto& member : view.members)
    result.members.push_back(member_of(member));
  return result;
}

} // namespace troupe::clients
