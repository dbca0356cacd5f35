#include "actors/read/read_context.hpp"

#include "actors/auth/audit_log.hpp"
#include "messages/ensure.hpp"
#include "storage/requests/request_parser.hpp"

namespace troupe::read {

std::shared_ptr<const mvcc::snapshot> read_context::take_snapshot() {
  std::shared_ptr<const mvcc::snapshot> source = store.snapshot(scanned.get());
  auth_state = shared_auth->get();
  return source;
}

void read_context::fill(etcdserverpb::ResponseHeader& header) const {
  header.set_cluster_id(identity.cluster.value);
  header.set_member_id(identity.member.value);
  header.set_raft_term(raft.term.value);
}

rpc_answer read_context::reply_within_limit(call_id call, errc error,
                                            const google::protobuf::MessageLite& response) const {
  if (error == errc::message_too_large
      || (error == errc::none && response.ByteSizeLong() > limits.response_bytes))
    return refuse_with(call, errc::message_too_large, response_limit_error(limits.response_bytes));
  return error == errc::none ? reply_with(call, blob{response.SerializeAsString()})
                             : refuse_with(call, error);
}

void read_context::count_scanned(const read_call& call, std::uint64_t before) const {
  if (scanned->keys > before)
    meter->load->add({call.metadata.get(), call.method, call.body.view()},
                     {.keys_scanned = scanned->keys - before});
}

void parse_body(google::protobuf::MessageLite& message, const blob& body) {
  ensure(service::parse_accepted(message, body.view()), "a validated request can be parsed");
}

rpc_answer deny_read(const read_call& call, errc reason) {
  auth::audit_denial(shape_of(call.method).name, caller_of(call.sender), reason);
  return refuse_with(call.call, reason);
}

// clientv3 retries a transaction only after the exact text of `not_serving`.
rpc_answer refuse_unreadable(const read_call& call) {
  return call.method == rpc_method::kv_txn
           ? refuse_with(call.call, errc::not_serving)
           : refuse_with(call.call, errc::unhealthy,
                         "etcdserver: this member cannot read the requested data from its disk; "
                         "use another member, and see this one's log");
}

} // namespace troupe::read
