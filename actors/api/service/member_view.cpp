#include "actors/api/service/member_view.hpp"

#include "actors/watch/health_refusal.hpp"

namespace troupe::service {

bool member_view::lacks_leader(const call_event& call) const {
  const auto& rule = rule_of(call.method);
  return !has_leader() && call.metadata && call.metadata->require_leader
         && rule.leader != rpc_leader::leaderless;
}

errc member_view::check_health(const call_event& call) const {
  if (health.serving)
    return errc::none;
  const bool relayed = call.method == rpc_method::relay_keep_alive;
  const auto path = relayed ? rpc_path::lease : rule_of(call.method).path;
  const bool is_returned_login =
    call.method == rpc_method::auth_authenticate && call.metadata && call.metadata->has_returned;
  if (path == rpc_path::watch || is_returned_login)
    return watch::refusal_for(health, call.metadata && call.metadata->require_leader
                                        && !watch::has_untried_endpoint(call));
  // A renewal does not need this member's disk.
  const bool renews = (relayed || call.method == rpc_method::lease_keep_alive)
                      && health.cause != health_cause::replication_stalled;
  const bool needs_progress = path == rpc_path::auth || path == rpc_path::membership
                              || path == rpc_path::recipe || (path == rpc_path::lease && !renews);
  return needs_progress ? errc::not_serving : errc::none;
}

errc member_view::check_guard(rpc_guard guard, const caller& sender) const {
  switch (guard) {
  case rpc_guard::nothing:
  case rpc_guard::per_message:
    return errc::none;
  case rpc_guard::optional_user:
    return sender.proven_by == caller::proof::none ? errc::none
                                                   : auth_state->check_identity(sender);
  case rpc_guard::valid_user:
  case rpc_guard::key_permission:
    return auth_state->check_identity(sender);
  case rpc_guard::v2_role:
    return auth_state->check_v2(sender);
  case rpc_guard::root:
    break;
  }
  return auth_state->check_root(sender);
}

// The state of a member that has just started may predate AuthEnable. That is harmless where the
// apply path or a reader checks again after the log is replayed.
bool member_view::needs_current_state(const call_event& call) const {
  if (call.method == rpc_method::auth_authenticate || call.method == rpc_method::relay_check_watch)
    return true;
  if (limits.awaits_recovery && call.method != rpc_method::diagnostics_status)
    return rule_of(call.method).path != rpc_path::local_read;
  if ((call.metadata && call.metadata->trusted) || call.method == rpc_method::diagnostics_status)
    return false;
  // The token is newer than this member's state, so the member cannot call it invalid yet.
  if (call.metadata && auth::index_of_simple_token(call.metadata->token) > replay.applied().value)
    return true;
  const auto& rule = rule_of(call.method);
  // These change the cluster, and nothing checks their callers later. A stalled leader cannot
  // confirm its state, and must remain movable.
  if (rule.path == rpc_path::membership)
    return true;
  if (rule.path == rpc_path::transfer && auth_state->enabled && raft.role == raft_role::leader)
    return health.writable;
  if (stage() == catch_up_stage::caught_up)
    return false;
  if (stage() == catch_up_stage::joining)
    return rule.path != rpc_path::local_read;
  if (rule.path == rpc_path::defragment)
    return stage() == catch_up_stage::replaying;
  if (rule.path == rpc_path::lease || call.method == rpc_method::lease_grant)
    return true;
  return !is_read_path(rule.path)
         && (rule.guard == rpc_guard::root || call.method == rpc_method::maintenance_alarm);
}

bool member_view::may_lack_login(const caller& sender) const {
  return sender.token_revision > auth_state->revision
         || (sender.proven_by == caller::proof::invalid_token && auth_state->enabled);
}

} // namespace troupe::service
