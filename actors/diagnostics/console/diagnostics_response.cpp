#include "actors/diagnostics/console/diagnostics_response.hpp"

#include "actors/diagnostics/findings/findings.hpp"
#include "actors/runtime/load/load_report.hpp"
#include "messages/bootstrap_record.hpp"
#include "storage/quota/quota_report.hpp"

#include <algorithm>
#include <map>

namespace troupe::console {

namespace {

using troupepb::MemberStatus;

void copy_figures(const status_report_v1& from, MemberStatus& to) {
  to.set_state(MemberStatus::OK);
  to.set_leader(from.leader.value);
  to.set_term(from.term.value);
  to.set_commit_index(from.commit.value);
  to.set_applied_index(from.applied.value);
  to.set_db_bytes(from.db_bytes);
  to.set_quota_bytes(from.quota_bytes);
  to.set_quarantined(from.quarantined);
}

std::map<member_id, MemberStatus> configured_members(const diagnostics_call& call) {
  std::map<member_id, MemberStatus> members;
  for (const auto& [id, configured] : call.members.now.everyone()) {
    auto& member = members[id];
    member.set_name(configured.name);
    member.mutable_peer_urls()->Add(configured.peer_urls.begin(), configured.peer_urls.end());
    member.set_learner(configured.is_learner);
    member.set_awaits_promotion(configured.awaits_vote);
    member.set_leader_priority(configured.leader_priority);
    if (const auto found = call.members.published.find(id); found != call.members.published.end()) {
      const auto& urls = found->second.client_urls;
      member.set_name(found->second.name);
      member.mutable_client_urls()->Add(urls.begin(), urls.end());
    } else if (call.granted != diagnostics_call::access::unverified) {
      member.set_state(MemberStatus::UNSTARTED);
    }
  }
  return members;
}

std::map<member_id, MemberStatus>
members_of(const diagnostics_call& call, const cluster_report& report, const local_sources& local) {
  auto members = configured_members(call);
  // The peer links follow the log, which knows the members even if the state does not.
  if (members.empty() || call.granted == diagnostics_call::access::unverified) {
    for (const auto& [id, figures] : local.peers->all())
      if (!call.members.now.removed.contains(id))
        members.try_emplace(id);
    for (const auto& [id, figures] : report.reports)
      members[id].set_learner(figures.role == raft_role::learner);
  }
  for (auto& [id, member] : members) {
    member.set_id(id.value);
    // A promotion counts from when it is appended, and may never be applied.
    if (const auto link = local.peers->find(id); link && link->is_voter) {
      member.set_learner(false);
      member.set_awaits_promotion(false);
    }
    if (report.reports.contains(id))
      copy_figures(report.reports.at(id), member);
    else if (local.is_connected(id))
      member.set_state(MemberStatus::SILENT);
    if (report.details.contains(id))
      member.MergeFrom(report.details.at(id).status());
    member.set_round_trip_us(local.round_trip_us(id));
  }
  return members;
}

troupepb::ClusterStatus cluster_status(const diagnostics_call& call, const cluster_report& report,
                                       const local_sources& local, const auth::auth_state& auth) {
  using enum diagnostics_call::access;
  // A leader that replays its log may not have applied AuthEnable yet.
  const bool auth_disabled = std::ranges::any_of(report.details, [&](const auto& entry) {
    const auto leader = report.reports.find(entry.first);
    return entry.second.auth_disabled() && entry.first.value != report.status.header().member_id()
           && leader != report.reports.end() && leader->second.applied >= leader->second.commit;
  });
  troupepb::ClusterStatus cluster;
  *cluster.mutable_header() = report.status.header();
  cluster.set_time(local.time->unix_seconds());
  cluster.set_bootstrap_id(bootstrap_id_of(call.members.now).value);
  cluster.set_election_timeout_ms(local.election_timeout_ms);
  cluster.set_restricted(call.granted == unverified ? !auth_disabled : call.granted == restricted);
  for (auto& [id, member] : members_of(call, report, local)) {
    if (cluster.restricted()) {
      member.clear_name();
      member.clear_client_urls();
      member.clear_peer_urls();
      member.clear_started_peer_urls();
    }
    cluster.add_members()->Swap(&member);
  }
  for (const auto& [alarm, active] : local.metrics->counters()->alarms.each()) {
    if (active) {
      auto& raised = *cluster.add_alarms();
      raised.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.first));
      raised.set_memberid(alarm.second);
    }
  }
  const auto& sender = caller_of(call.sender);
  if (const auto quotas = local.metrics->counters()->quotas.get(); quotas && call.granted == full) {
    const auto visible = quota::visible_part(*quotas, auth.permissions_of(sender), 10);
    *cluster.mutable_quotas() = visible.folders();
    *cluster.mutable_overflowing_quotas() = visible.overflowing_quotas();
  }
  if (const auto own = report.details.find({report.status.header().member_id()});
      call.granted == full && auth.check_root(sender) == errc::none && own != report.details.end())
    *cluster.mutable_conflicting_roles() = own->second.conflicting_roles();
  diagnostics::assess(cluster);
  term_t led_term;
  for (const auto& [id, figures] : report.reports)
    if (figures.leader.value == cluster.leader())
      led_term = std::max(led_term, figures.term);
  cluster.set_leader_pinned(call.members.now.is_pinned({cluster.leader()}, led_term));
  return cluster;
}

troupepb::ClusterLoad cluster_load(const diagnostics_call& call, const cluster_report& report,
                                   const local_sources& local) {
  troupepb::ClusterLoad cluster;
  *cluster.mutable_header() = report.status.header();
  for (const auto& [id, member] : members_of(call, report, local)) {
    const auto name = diagnostics::display_name(member);
    if (report.details.contains(id)) {
      metrics::merge_load(*cluster.mutable_load(), report.details.at(id).load(), name);
      cluster.add_members(name);
    } else {
      cluster.add_missing(name);
    }
  }
  std::sort(cluster.mutable_members()->begin(), cluster.mutable_members()->end());
  return cluster;
}

} // namespace

blob diagnostics_response(const diagnostics_call& call, const cluster_report& report,
                          const local_sources& local, const auth::auth_state& auth) {
  return blob{call.method == rpc_method::diagnostics_load
                ? cluster_load(call, report, local).SerializeAsString()
                : cluster_status(call, report, local, auth).SerializeAsString()};
}

} // namespace troupe::console
