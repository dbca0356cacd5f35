// The members of read_core that serve troupepb.Keys.

#include "actors/read/read_core.hpp"
#include "actors/runtime/log/slow_request_log.hpp"
#include "actors/runtime/text/kubernetes_value.hpp"
#include "messages/ensure.hpp"
#include "storage/requests/list_query.hpp"
#include "storage/requests/request_parser.hpp"
#include "storage/requests/usage_query.hpp"

#include <vector>

namespace troupe::read {

rpc_answer read_core::list(const read_call& call, const mvcc::snapshot& source) {
  // Deleted keys and counts without the index make a listing slow in ways that `brief_source`
  // cannot see. So only the reader of long reads lists.
  if (longest_.keys != brevity{}.keys)
    return leave(call);
  troupepb::ListRequest request;
  ensure(service::parse_accepted(request, call.body.view()), "a validated request can be parsed");
  const auto& sender = caller_of(call.sender);
  if (const auto denial = auth_->check_key_caller(sender); denial != errc::none)
    return deny(call, denial);
  const auto& granted = auth_->permissions_of(sender);
  const auth::range_set all_keys{std::vector<mvcc::key_range>(1)};
  troupepb::ListResponse response;
  const auto start = meter_.now();
  const auto error =
    list_keys(source, granted.unrestricted ? all_keys : granted.readable, request, response);
  if (const auto took = meter_.since(start); took > slow_) {
    etcdserverpb::RangeRequest logged;
    logged.set_key(request.prefix());
    logged.set_limit(request.limit());
    meter_->apply.slow_applies.add();
    log_slow_request("read-only list ", summary_of(logged), took, slow_);
  }
  fill(*response.mutable_header());
  return reply_within_limit(call.call, error, response);
}

rpc_answer read_core::usage(const read_call& call, const mvcc::snapshot& source) {
  if (longest_.keys != brevity{}.keys)
    return leave(call);
  troupepb::UsageRequest request;
  ensure(service::parse_accepted(request, call.body.view()), "a validated request can be parsed");
  const auto& sender = caller_of(call.sender);
  if (const auto denial = auth_->check_key_caller(sender); denial != errc::none)
    return deny(call, denial);
  const auto& granted = auth_->permissions_of(sender);
  const auth::range_set all_keys{std::vector<mvcc::key_range>(1)};
  auto response =
    measure_usage(*engine_.snapshot(), source.compacted(),
                  granted.unrestricted ? all_keys : granted.readable, request, *scanned_);
  if (granted.unrestricted)
    *response.mutable_database() = database_usage(engine_.sizes(), identity_.quota_bytes);
  fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  return reply_within_limit(call.call, errc::none, response);
}

rpc_answer read_core::decode(const read_call& call) {
  if (longest_.keys != brevity{}.keys)
    return leave(call);
  troupepb::DecodeRequest request;
  ensure(service::parse_accepted(request, call.body.view()), "a validated request can be parsed");
  auto decoded = kubernetes::decode_value(request.value(), request.show_secrets());
  scanned_->add(request.value().size() + decoded.json.size());
  troupepb::DecodeResponse response;
  response.set_json(std::move(decoded.json));
  response.set_secret(decoded.secret);
  return reply_within_limit(call.call, errc::none, response);
}

} // namespace troupe::read
