// The members of service_core that turn clients away while this member cannot serve them.

#include "actors/api/service/service_core.hpp"
#include "actors/watch/health_refusal.hpp"

namespace troupe::service {

// Proposed writes stay with the applier: their outcome is unknown.
void service_core::on(const member_health& health, service_output& out) {
  health_ = health;
  health_.writable = health.writable && health.serving;
  grpc_health_.set_serving(health_.writable, out.answers);
  constexpr auto all = time_point::max();
  const auto refuse = [&](const std::vector<call_id>& calls) {
    for (const auto& call : calls)
      out.answers.push_back(refuse_with(call, errc::not_serving));
  };
  if (!health_.writable) {
    refuse(writes_.expire(all));
    refuse(passwords_.expire(all));
  }
  if (health_.serving)
    return;
  for (const auto& event : early_.expire(all))
    refuse({event.call});
  for (const auto& read : reads_.expire(all))
    fail_read(read.call, errc::not_serving, out);
  release(out);
}

errc service_core::check_health(const call_event& call) const {
  if (health_.writable)
    return errc::none;
  const bool relayed = call.method == rpc_method::relay_keep_alive;
  const auto path = relayed ? rpc_path::lease : rule_of(call.method).path;
  if (path == rpc_path::watch)
    return watch::refusal_for(health_, call.metadata && call.metadata->require_leader);
  const bool writes = path == rpc_path::auth || path == rpc_path::membership
                      || (path == rpc_path::recipe && !never_writes(call.method));
  // A renewal does not need this member's disk.
  const bool renews = (relayed || call.method == rpc_method::lease_keep_alive)
                      && health_.cause != health_cause::replication_stalled;
  const bool needs_progress =
    (path == rpc_path::lease && !renews) || path == rpc_path::recipe || needs_current_state(call);
  return writes || (needs_progress && !health_.serving) ? errc::not_serving : errc::none;
}

} // namespace troupe::service
