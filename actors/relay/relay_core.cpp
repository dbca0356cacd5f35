#include "actors/relay/relay_core.hpp"

#include "actors/client/transport/call_status.hpp"
#include "actors/client/transport/connection.hpp"
#include "actors/grpc/status_table.hpp"
#include "actors/relay/relay_path.hpp"
#include "actors/watch/health_refusal.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace troupe::relays {

namespace {

constexpr std::size_t max_token_bytes = 8192;

/// gRPC aborts on metadata that is not printable ASCII. No valid token has such bytes or this size,
/// so another invalid token gets the same response from the upstream.
std::shared_ptr<const call_metadata>
with_safe_token(std::shared_ptr<const call_metadata> metadata) {
  const auto& token = metadata->token;
  if (token.size() <= max_token_bytes
      && std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; }))
    return metadata;
  auto result = std::make_shared<call_metadata>(*metadata);
  result->token = "invalid";
  return result;
}

/// Go's client shows only two kinds of errors: "no leader", and those that it does not retry.
rpc_answer refuse_leader_watch(const call_event& opening, const std::string& problem) {
  const auto call = opening.call;
  const auto cause = cause_of(problem);
  if (cause != errc::user_empty && cause != errc::auth_failed && cause != errc::permission_denied)
    return refuse_with(call,
                       watch::has_untried_endpoint(opening) ? errc::not_serving : errc::no_leader);
  auto refusal = refuse_with(
    call, errc::unhealthy,
    std::string{clients::relay_without_access}
      + "; start the relay with the --user and password of a user who may read its prefixes ("
      + problem + ")");
  refusal.grpc_status = static_cast<std::uint8_t>(grpc_code::failed_precondition);
  return refusal;
}

} // namespace

relay_core::relay_core(std::string relay_id, std::uint32_t probe_edge)
    : relay_id_(std::move(relay_id)), probe_edge_(probe_edge) {}

// The other events of a refused call reach a service that does not know the call and ignores them.
void relay_core::on(call_event event, relay_output& out) {
  const bool begins =
    event.kind == call_event::what::request || event.kind == call_event::what::open;
  if (event.call.edge == probe_edge_)
    return out.answers.push_back(answer_page_probe(event));
  if (event.metadata)
    event.metadata = with_safe_token(std::move(event.metadata));
  else if (begins)
    event.metadata = std::make_shared<call_metadata>();
  if (begins)
    if (auto refusal = check_relay_path(event.metadata->relay_path, relay_id_); !refusal.empty())
      return out.answers.push_back(refuse_with(event.call, errc::unhealthy, std::move(refusal)));
  const bool is_own_health =
    event.method == rpc_method::health_watch
    || (event.method == rpc_method::health_check && begins && event.metadata->relay_path.empty());
  if (is_own_health)
    health_.on(event, out.answers);
  else if (event.method == rpc_method::kv_range)
    out.reads.push_back(std::move(event));
  else if (event.method == rpc_method::lease_keep_alive)
    out.keep_alives.push_back(std::move(event));
  else if (event.method != rpc_method::watch_watch)
    out.forwarded.push_back(std::move(event));
  else if (begins && event.metadata->require_leader && !problem_.empty())
    out.answers.push_back(refuse_leader_watch(event, problem_));
  else if (has_watch_service_)
    out.watches.push_back(std::move(event));
  else if (begins)
    out.answers.push_back(unhealthy(event.call));
}

void relay_core::set_state(std::string problem, bool has_watch_service, relay_output& out) {
  if (problem.empty() && !has_watch_service)
    problem = "not connected to the upstream yet";
  problem_ = std::move(problem);
  has_watch_service_ = has_watch_service;
  health_.set_serving(problem_.empty(), out.answers);
}

// A serializable probe asks whether the process is alive, which does not depend on the upstream.
rpc_answer relay_core::answer_page_probe(const call_event& probe) const {
  etcdserverpb::RangeRequest request;
  const bool is_liveness =
    clients::connection::parse(probe.body, request) && request.serializable();
  return is_liveness || problem_.empty() ? reply_with(probe.call, {}) : unhealthy(probe.call);
}

rpc_answer relay_core::unhealthy(call_id call) const {
  return refuse_with(call, errc::unhealthy, std::string{relay_error_prefix} + problem_);
}

} // namespace troupe::relays
