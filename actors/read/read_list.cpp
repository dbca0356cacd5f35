// The reads of troupepb.Keys.

#include "actors/read/queries.hpp"
#include "actors/runtime/log/slow_request_log.hpp"
#include "actors/runtime/text/kubernetes_value.hpp"
#include "storage/quota/quota_report.hpp"
#include "storage/quota/quota_store.hpp"
#include "storage/requests/list_query.hpp"
#include "storage/requests/usage_query.hpp"

#include <algorithm>
#include <climits>

namespace troupe::read {

rpc_answer answer_list(const read_context& context, const read_call& call,
                       const mvcc::snapshot& source) {
  troupepb::ListRequest request;
  parse_body(request, call.body);
  const auto& sender = caller_of(call.sender);
  if (const auto denial = context.auth_state->check_key_caller(sender); denial != errc::none)
    return deny_read(call, denial);
  const auto& granted = context.auth_state->permissions_of(sender);
  troupepb::ListResponse response;
  const auto start = context.meter.now();
  const auto error = list_keys(source, *granted.readable_keys(), request, response);
  if (const auto took = context.meter.since(start); took > context.slow) {
    etcdserverpb::RangeRequest logged;
    logged.set_key(request.prefix());
    logged.set_limit(request.limit());
    context.meter->apply.slow_applies.add();
    log_slow_request("read-only list ", summary_of(logged), took, context.slow);
  }
  context.fill(*response.mutable_header());
  return context.reply_within_limit(call.call, error, response);
}

rpc_answer answer_usage(const read_context& context, const read_call& call,
                        const mvcc::snapshot& source) {
  constexpr int max_usage_quotas = 20;
  troupepb::UsageRequest request;
  parse_body(request, call.body);
  const auto& sender = caller_of(call.sender);
  if (const auto denial = context.auth_state->check_key_caller(sender); denial != errc::none)
    return deny_read(call, denial);
  const auto& granted = context.auth_state->permissions_of(sender);
  auto response = measure_usage(*context.engine.snapshot(), source.compacted(),
                                *granted.readable_keys(), request, *context.scanned);
  if (const auto quotas = context.meter->quotas.get()) {
    *response.mutable_quotas() =
      quota::visible_part(*quotas, granted, max_usage_quotas + 1, request.prefix()).folders();
    response.set_more_quotas(response.quotas_size() > max_usage_quotas);
    if (response.more_quotas())
      response.mutable_quotas()->RemoveLast();
  }
  if (granted.unrestricted)
    *response.mutable_database() =
      database_usage(context.engine.sizes(), context.identity.quota_bytes);
  context.fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  return context.reply_within_limit(call.call, errc::none, response);
}

rpc_answer answer_list_quotas(const read_context& context, const read_call& call,
                              const mvcc::snapshot& source) {
  const auto& sender = caller_of(call.sender);
  if (const auto denial = context.auth_state->check_key_caller(sender); denial != errc::none)
    return deny_read(call, denial);
  const auto latest = context.meter->quotas.get();
  auto report = latest ? *latest : troupepb::ListQuotasResponse{};
  // With many quotas, the figures lag behind a change.
  auto stored = quota::stored_quotas(context.engine.latest());
  if (!std::ranges::equal(stored, report.quotas(), [](const auto& a, const auto& b) {
        return a.prefix() == b.prefix() && quota::limits_of(&a) == quota::limits_of(&b);
      })) {
    report.mutable_quotas()->Swap(&stored);
    report.set_measuring(true);
    report.set_revision(-1);
  }
  auto response = quota::visible_part(report, context.auth_state->permissions_of(sender), INT_MAX);
  context.fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  return context.reply_within_limit(call.call, errc::none, response);
}

rpc_answer answer_decode(const read_context& context, const read_call& call) {
  troupepb::DecodeRequest request;
  parse_body(request, call.body);
  auto decoded = kubernetes::decode_value(request.value(), request.show_secrets());
  context.scanned->add(request.value().size() + decoded.json.size());
  troupepb::DecodeResponse response;
  response.set_json(std::move(decoded.json));
  response.set_secret(decoded.secret);
  return context.reply_within_limit(call.call, errc::none, response);
}

} // namespace troupe::read
