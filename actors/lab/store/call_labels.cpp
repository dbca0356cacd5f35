#include "actors/lab/store/call_labels.hpp"

#include "actors/edge/protocol/answer_status.hpp"
#include "actors/node/embedded/call.hpp"
#include "messages/answer_bundle.hpp"
#include "messages/proto/rpc.pb.h"

#include <fmt/format.h>
#include <string_view>
#include <troupe/lab/fields.hpp>

namespace troupe::lab::detail {

namespace {

namespace pb = etcdserverpb;

/// Of a transaction or a watch response, a label lists at most this many operations or events.
constexpr int max_listed = 3;
constexpr std::size_t max_shown_bytes = 40;

/// Returns the start of a key or value as printable ASCII.
std::string printable(std::string_view bytes) {
  std::string result;
  for (const char c : bytes.substr(0, max_shown_bytes))
    result += c >= ' ' && c <= '~' ? std::string{c}
                                   : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return bytes.size() > max_shown_bytes ? result + "..." : result;
}

template <class Request>
std::string keys_of(const Request& request) {
  return printable(request.key()) + (request.range_end().empty() ? "" : "*");
}

template <class Message>
Message parsed(const blob& bytes) {
  Message result;
  result.ParseFromArray(bytes.view().data(), static_cast<int>(bytes.size()));
  return result;
}

template <class Items, class Show>
std::string list_of(const Items& items, Show show) {
  std::string result;
  for (int i = 0; i < items.size() && i <= max_listed; ++i)
    result += (i == 0 ? "" : ", ") + (i == max_listed ? "..." : show(items[i]));
  return result;
}

std::string operation_text(const pb::RequestOp& op) {
  if (op.has_request_put())
    return "put " + printable(op.request_put().key());
  if (op.has_request_range())
    return "get " + keys_of(op.request_range());
  return op.has_request_txn() ? "txn" : "delete " + keys_of(op.request_delete_range());
}

std::string event_text(const mvccpb::Event& event) {
  return (event.type() == mvccpb::Event::PUT ? "put " : "delete ") + printable(event.kv().key());
}

/// Returns the label without its name.
call_label request_details(rpc_method method, const blob& body) {
  switch (method) {
  case rpc_method::kv_put: {
    const auto put = parsed<pb::PutRequest>(body);
    return {printable(put.key()) + "=" + printable(put.value())};
  }
  case rpc_method::kv_range:
    return {keys_of(parsed<pb::RangeRequest>(body))};
  case rpc_method::kv_delete_range:
    return {keys_of(parsed<pb::DeleteRangeRequest>(body))};
  case rpc_method::kv_txn:
    return {list_of(parsed<pb::TxnRequest>(body).success(), operation_text)};
  case rpc_method::lease_grant:
    return {fmt::format("ttl={}s", parsed<pb::LeaseGrantRequest>(body).ttl())};
  case rpc_method::lease_revoke:
    return {fmt::format("{:x}", parsed<pb::LeaseRevokeRequest>(body).id())};
  case rpc_method::lease_keep_alive:
    return {fmt::format("{:x}", parsed<pb::LeaseKeepAliveRequest>(body).id()), true};
  case rpc_method::watch_watch: {
    const auto watch = parsed<pb::WatchRequest>(body);
    if (watch.has_create_request())
      return {keys_of(watch.create_request())};
    return {watch.has_cancel_request() ? "cancel" : "progress", true};
  }
  default:
    return {};
  }
}

call_label response_details(rpc_method method, const blob& body) {
  switch (method) {
  case rpc_method::kv_put:
    return {fmt::format("revision={}", parsed<pb::PutResponse>(body).header().revision())};
  case rpc_method::kv_range:
    return {list_of(parsed<pb::RangeResponse>(body).kvs(), [](const mvccpb::KeyValue& pair) {
      return printable(pair.key()) + (pair.value().empty() ? "" : "=") + printable(pair.value());
    })};
  case rpc_method::kv_delete_range:
    return {fmt::format("deleted={}", parsed<pb::DeleteRangeResponse>(body).deleted())};
  case rpc_method::kv_txn: {
    const auto txn = parsed<pb::TxnResponse>(body);
    return {fmt::format("{}, revision={}", txn.succeeded() ? "succeeded" : "failed",
                        txn.header().revision())};
  }
  case rpc_method::lease_grant:
    return {fmt::format("{:x}", parsed<pb::LeaseGrantResponse>(body).id())};
  case rpc_method::lease_keep_alive: {
    const auto ttl = parsed<pb::LeaseKeepAliveResponse>(body).ttl();
    return ttl > 0 ? call_label{fmt::format("ttl={}s", ttl), true} : call_label{"expired"};
  }
  case rpc_method::watch_watch: {
    const auto watch = parsed<pb::WatchResponse>(body);
    if (watch.canceled())
      return {"canceled"};
    if (watch.events().empty())
      return {watch.created() ? "created" : "progress", true};
    return {list_of(watch.events(), event_text)};
  }
  default:
    return {};
  }
}

call_label named(rpc_method method, std::string_view suffix, const call_label& details) {
  return {with_arguments(std::string{shape_of(method).name}.append(suffix), details.text),
          details.background};
}

} // namespace

void add_labels(std::vector<call_label>& labels, const call_event& event) {
  if (event.kind == call_event::what::request || event.kind == call_event::what::message)
    labels.push_back(named(event.method, "", request_details(event.method, event.body)));
  else if (event.kind == call_event::what::cancel)
    labels.push_back(named(event.method, "Cancel", {.background = true}));
}

void add_labels(std::vector<call_label>& labels, rpc_method method, const rpc_answer& answer) {
  if (answer.has_message)
    for (const auto& one : unbundled({answer}))
      labels.push_back(
        named(method, "Response", response_details(method, embedded::whole_message(one))));
  if (answer.ends && answer.error != errc::none)
    labels.push_back(named(method, "Error", {status_of(answer, method).text}));
}

} // namespace troupe::lab::detail
