#include "actors/diagnostics/console/cluster_report.hpp"

#include "messages/peer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

namespace troupe::console {

namespace {

using json = nlohmann::json;

double in_ms(std::chrono::nanoseconds duration) {
  return std::chrono::duration<double, std::milli>{duration}.count();
}

/// Converts points of the monotonic clock to Unix time.
class wall_time {
public:
  explicit wall_time(const clock& time) : now_(time.now()), unix_(time.unix_nanoseconds()) {}

  time_point now() const {
    return now_;
  }

  std::int64_t unix_ms(time_point at) const {
    return std::chrono::duration_cast<std::chrono::milliseconds>(unix_ + (at - now_)).count();
  }

private:
  time_point now_;
  std::chrono::nanoseconds unix_;
};

json id_json(member_id id) {
  return id == member_id{} ? json() : json(hex(id));
}

const char* role_name(raft_role role) {
  switch (role) {
  case raft_role::leader:
    return "leader";
  case raft_role::pre_candidate:
  case raft_role::candidate:
    return "candidate";
  case raft_role::learner:
    return "learner";
  case raft_role::follower:
    break;
  }
  return "follower";
}

json figures_json(const status_report_v1& member, const cluster_report& report) {
  auto newest = member.applied.value;
  for (const auto& [id, other] : report.reports)
    newest = std::max(newest, other.commit.value);
  return {{"role", role_name(member.role)},
          {"term", member.term.value},
          {"leader", id_json(member.leader)},
          {"commitIndex", member.commit.value},
          {"appliedIndex", member.applied.value},
          {"lag", newest - member.applied.value},
          {"dbSize", member.db_bytes},
          {"dbSizeInUse", member.db_bytes_in_use},
          {"quota", member.quota_bytes < 0 ? json() : json(member.quota_bytes)},
          {"quarantined", member.quarantined}};
}

json member_json(const etcdserverpb::Member& member, const cluster_report& report,
                 const local_sources& local) {
  const member_id id{member.id()};
  const auto found = report.reports.find(id);
  const bool responded = found != report.reports.end();
  const char* state = "unreachable";
  if (responded)
    state = "ok";
  else if (local.is_connected(id))
    state = "silent";
  else if (member.name().empty())
    state = "unstarted";
  const auto urls = [](const auto& all) {
    return std::vector<std::string>(all.begin(), all.end());
  };
  return {{"id", hex(id)},
          {"name", member.name()},
          {"peerURLs", urls(member.peerurls())},
          {"clientURLs", urls(member.clienturls())},
          {"isLearner", member.islearner()},
          {"state", state},
          {"roundTripUs", local.round_trip_us(id)},
          {"status", responded ? figures_json(found->second, report) : json()}};
}

json members_json(const cluster_report& report, const local_sources& local) {
  auto result = json::array();
  if (report.members) {
    for (const auto& member : report.members->members())
      result.push_back(member_json(member, report, local));
  } else {
    etcdserverpb::Member self;
    self.set_id(report.status.header().member_id());
    self.set_islearner(report.status.islearner());
    result.push_back(member_json(self, report, local));
  }
  return result;
}

json alarms_json(const metrics::alarm_gauges& alarms) {
  auto result = json::array();
  for (const auto& [alarm, active] : alarms.each()) {
    const auto [type, member] = alarm;
    if (active)
      result.push_back({{"member", hex(member_id{member})},
                        {"type", type == etcdserverpb::NOSPACE   ? "NOSPACE"
                                 : type == etcdserverpb::CORRUPT ? "CORRUPT"
                                                                 : "UNKNOWN"}});
  }
  return result;
}

template <class Bounds>
json histogram_json(const metrics::histogram<Bounds>& durations) {
  const auto ms = [](std::uint64_t ns) { return static_cast<double>(ns) / 1e6; };
  std::vector<double> bounds;
  std::vector<std::uint64_t> buckets;
  std::uint64_t count = 0;
  for (std::size_t i = 0; i <= Bounds::count; ++i) {
    count += buckets.emplace_back(durations.in_bucket(i));
    if (i < Bounds::count)
      bounds.push_back(ms(Bounds::bound(i)));
  }
  return {
    {"count", count}, {"sumMs", ms(durations.sum())}, {"boundsMs", bounds}, {"buckets", buckets}};
}

json counters_json(const metrics::node_metrics& node, std::chrono::nanoseconds uptime) {
  std::uint64_t requests = 0;
  metrics::latency_histogram latency;
  for (const auto& calls : node.calls()) {
    latency.merge(calls->latency());
    for (const auto& shape : rpc_shapes())
      requests += calls->of(shape.method).started.value();
  }
  return {{"uptimeMs", in_ms(uptime)},
          {"requests", requests},
          {"latency", histogram_json(latency)},
          {"fsync", histogram_json(node.counters()->storage.sync_duration)}};
}

json elections_json(const metrics::election_history& elections, const wall_time& time) {
  auto result = json::array();
  for (const auto& election : elections.newest_first())
    result.push_back({{"time", time.unix_ms(election.at)},
                      {"term", election.term.value},
                      {"leader", hex(election.leader)},
                      {"previousLeader", id_json(election.previous_leader)},
                      {"leaderlessMs", in_ms(election.leaderless)}});
  return result;
}

json slow_requests_json(const metrics::node_metrics& node, const wall_time& time) {
  std::vector<metrics::slow_request> all;
  for (const auto& calls : node.calls())
    std::ranges::copy(calls->slow_requests(), std::back_inserter(all));
  std::ranges::stable_sort(all, std::greater{}, &metrics::slow_request::ended);
  all.resize(std::min(all.size(), metrics::recent_events<metrics::slow_request>::capacity));
  auto result = json::array();
  for (const auto& request : all) {
    const auto& shape = shape_of(request.method);
    result.push_back({{"time", time.unix_ms(request.ended)},
                      {"method", std::string{shape.service}.append("/").append(shape.name)},
                      {"durationMs", in_ms(request.took)},
                      {"requestBytes", request.request_bytes},
                      {"responseBytes", request.response_bytes},
                      {"code", request.code}});
  }
  return result;
}

} // namespace

bool local_sources::is_connected(member_id peer) const {
  const auto figures = peers->find(peer);
  return figures && figures->active.value() != 0;
}

std::uint64_t local_sources::round_trip_us(member_id peer) const {
  const auto figures = peers->find(peer);
  return figures && figures->active.value() != 0
           ? static_cast<std::uint64_t>(figures->round_trip_us.value())
           : 0;
}

std::string to_json(const cluster_report& report, const local_sources& local) {
  const wall_time time{*local.time};
  const auto& header = report.status.header();
  const auto& counters = *local.metrics->counters();
  const bool shows_events = report.members && report.is_root;
  const json result{
    {"now", time.unix_ms(time.now())},
    {"clusterId", hex(member_id{header.cluster_id()})},
    {"memberId", hex(member_id{header.member_id()})},
    {"version", report.status.version()},
    {"revision", header.revision()},
    {"auth", {{"enabled", report.auth_enabled}, {"user", report.user}, {"root", report.is_root}}},
    {"membersKnown", report.members.has_value()},
    {"members", members_json(report, local)},
    {"alarms", report.members ? alarms_json(counters.alarms) : json::array()},
    {"counters", counters_json(*local.metrics, time.now() - local.started)},
    {"elections", shows_events ? elections_json(counters.raft.elections, time) : json()},
    {"slowThresholdMs", in_ms(local.slow_threshold)},
    {"slowRequests", shows_events ? slow_requests_json(*local.metrics, time) : json()}};
  return result.dump(-1, ' ', false, json::error_handler_t::replace);
}

} // namespace troupe::console
