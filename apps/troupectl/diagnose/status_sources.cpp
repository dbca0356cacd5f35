#include "apps/troupectl/diagnose/status_sources.hpp"

#include "actors/diagnostics/findings/findings.hpp"
#include "apps/troupectl/transfer/metrics_page.hpp"

#include <algorithm>
#include <ctime>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <future>
#include <google/protobuf/text_format.h>
#include <google/protobuf/util/json_util.h>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

namespace troupe::ctl {

namespace {

/// Returns none if the server does not have the RPC.
std::optional<troupepb::ClusterStatus> call_diagnostics(client& server) try {
  troupepb::ClusterStatus cluster;
  server.call(rpc_method::diagnostics_status, troupepb::ClusterStatusRequest{}, cluster,
              server.options().command_timeout);
  return cluster;
} catch (const call_failed& error) {
  if (static_cast<grpc_code>(error.status) != grpc_code::unimplemented)
    throw;
  return std::nullopt;
}

/// Returns the body of the first response with status 200, or an empty string.
std::string first_page(const client_options& from, const std::string& method_and_path) {
  for (const auto& address : from.addresses()) {
    try {
      const auto page = fetch_page(address, from.credentials, from.dial_timeout, method_and_path);
      if (http_status(page) == 200)
        return page.substr(page.find("\r\n\r\n"));
    } catch (const std::exception&) {
      continue;
    }
  }
  return {};
}

/// For a member that cannot process a login, or is quarantined and so serves only HTTP.
std::optional<troupepb::ClusterStatus> anonymous_status(client_options options, bool by_grpc) try {
  if (by_grpc) {
    options.session = nullptr;
    client server{options};
    return call_diagnostics(server);
  }
  google::protobuf::util::JsonParseOptions lenient;
  lenient.ignore_unknown_fields = true;
  troupepb::ClusterStatus cluster;
  const auto body = first_page(options, "POST /v3/diagnostics/status");
  if (!JsonStringToMessage(body, &cluster, lenient).ok() || cluster.members().empty())
    return std::nullopt;
  return cluster;
} catch (const call_failed&) {
  return std::nullopt;
}

/// What one member serves at its client URLs.
struct member_probe {
  pb::StatusResponse status;
  std::string metrics;
  /// Empty for etcd. A member may have it although a proxy at --endpoints does not.
  std::optional<troupepb::ClusterStatus> cluster;
};

std::optional<member_probe> probe_member(const client_options& options) try {
  client server{options};
  member_probe probe;
  probe.status = server.call(pb::StatusRequest{}, options.dial_timeout);
  probe.metrics = first_page(server.options(), "GET /metrics");
  probe.cluster = call_diagnostics(server);
  return probe;
} catch (const std::runtime_error&) {
  return std::nullopt;
}

void copy_metrics(const std::string& page, troupepb::MemberStatus& member) {
  const auto number = [&](const std::string& name, double scale = 1) {
    const auto value = metric_value(page, name).value_or(0) * scale;
    return value > -1e18 && value < 1e18 ? static_cast<std::int64_t>(value) : 0;
  };
  if (const auto quota = number("etcd_server_quota_backend_bytes"))
    member.set_quota_bytes(quota);
  if (const auto count = number("etcd_disk_wal_fsync_duration_seconds_count"))
    member.set_fsync_us(
      static_cast<std::uint64_t>(number("etcd_disk_wal_fsync_duration_seconds_sum", 1e6) / count));
  member.set_compact_revision(number("etcd_debugging_mvcc_compact_revision"));
  member.set_compaction_time(number("etcd_debugging_mvcc_db_compaction_last"));
  member.set_keys(number("etcd_debugging_mvcc_keys_total"));
}

void copy_probe(const member_probe& probe, troupepb::MemberStatus& member) {
  const auto& status = probe.status;
  member.set_state(troupepb::MemberStatus::OK);
  member.set_version("etcd " + status.version());
  member.set_leader(status.leader());
  member.set_term(status.raftterm());
  member.set_commit_index(status.raftindex());
  member.set_applied_index(status.raftappliedindex());
  member.set_db_bytes(static_cast<std::uint64_t>(status.dbsize()));
  member.set_quota_bytes(status.dbsizequota());
  member.set_revision(status.header().revision());
  copy_metrics(probe.metrics, member);
}

/// Returns a member's identity, and its state as the serving member sees it.
troupepb::MemberStatus listed_member(const pb::Member& listed, const member_probe& serving) {
  troupepb::MemberStatus member;
  member.set_id(listed.id());
  member.set_name(listed.name());
  member.set_learner(listed.islearner());
  *member.mutable_client_urls() = listed.clienturls();
  const auto serving_id = serving.status.header().member_id();
  const auto link = fmt::format(R"(etcd_network_active_peers{{Local="{:x}",Remote="{:x}"}})",
                                serving_id, listed.id());
  if (listed.id() == serving_id)
    copy_probe(serving, member);
  else if (metric_value(serving.metrics, link) > 0)
    member.set_state(troupepb::MemberStatus::UNCHECKED);
  else if (listed.clienturls().empty())
    member.set_state(troupepb::MemberStatus::UNSTARTED);
  return member;
}

troupepb::ClusterStatus status_from_members(client& server) {
  const auto list = server.call(pb::MemberListRequest{});
  std::vector<std::future<std::optional<member_probe>>> probes;
  for (const auto& listed : list.members()) {
    auto options = server.options();
    options.endpoints.assign(listed.clienturls().begin(), listed.clienturls().end());
    probes.push_back(std::async(std::launch::async, probe_member, options));
  }
  member_probe serving;
  serving.status = server.call(pb::StatusRequest{});
  serving.metrics = first_page(server.options(), "GET /metrics");
  troupepb::ClusterStatus cluster;
  *cluster.mutable_header() = serving.status.header();
  cluster.set_time(std::time(nullptr));
  for (auto next = probes.begin(); const auto& listed : list.members()) {
    auto& member = *cluster.add_members() = listed_member(listed, serving);
    const auto probe = (next++)->get();
    // A URL such as localhost may lead to another member.
    if (!probe || probe->status.header().member_id() != listed.id())
      continue;
    if (probe->cluster && !probe->cluster->restricted())
      return *probe->cluster;
    copy_probe(*probe, member);
  }
  // Unlike the Alarm RPC, this needs no quorum.
  for (const auto& error : serving.status.errors())
    if (error.contains("alarm:"))
      google::protobuf::TextFormat::ParseFromString(error, cluster.add_alarms());
  diagnostics::assess(cluster);
  return cluster;
}

troupepb::ClusterStatus status_from_any_endpoint(context& it) {
  try {
    auto cluster = call_diagnostics(it.client());
    return cluster ? *std::move(cluster) : status_from_members(it.client());
  } catch (const login_failed& error) {
    if (auto cluster = anonymous_status(it.connection(), error.detail.empty()))
      return *std::move(cluster);
    throw;
  } catch (const call_failed&) {
    if (auto cluster = anonymous_status(it.connection(), false))
      return *std::move(cluster);
    throw;
  }
}

/// Whether an endpoint serves another cluster than the one that `cluster` describes.
bool is_separate(const troupepb::ClusterStatus& cluster, const member_probe& probe) {
  if (probe.status.header().cluster_id() != cluster.header().cluster_id())
    return true;
  if (!probe.cluster)
    return false;
  const auto& other = *probe.cluster;
  if (cluster.bootstrap_id() != 0 && other.bootstrap_id() != 0
      && cluster.bootstrap_id() != other.bootstrap_id())
    return true;
  // After --force-new-cluster, both sides may have a quorum.
  const auto lacks_leader_of = [](const auto& one, const auto& led) {
    return led.leader() != 0
           && !std::ranges::contains(one.members(), led.leader(), &troupepb::MemberStatus::id);
  };
  return cluster.failures_tolerated() >= 0 && other.failures_tolerated() >= 0
         && (lacks_leader_of(cluster, other) || lacks_leader_of(other, cluster));
}

/// Adds a finding before all others. @pre None is more severe.
void add_first(troupepb::ClusterStatus& cluster, const char* kind,
               troupepb::Finding::Severity severity, const std::string& title, const char* advice) {
  auto& finding = *cluster.add_findings();
  finding.set_kind(kind);
  finding.set_severity(severity);
  finding.set_title(title);
  finding.set_advice(advice);
  auto& all = *cluster.mutable_findings();
  std::rotate(all.pointer_begin(), all.pointer_end() - 1, all.pointer_end());
  cluster.set_degraded(severity != troupepb::Finding::WARNING);
}

} // namespace

troupepb::ClusterStatus fetch_cluster_status(context& it) {
  auto cluster = status_from_any_endpoint(it);
  const auto options = it.connection();
  if (options.endpoints.size() < 2)
    return cluster;
  std::vector<std::future<std::optional<member_probe>>> probes;
  for (const auto& endpoint : options.endpoints) {
    auto one = options;
    one.endpoints = {endpoint};
    probes.push_back(std::async(std::launch::async, probe_member, one));
  }
  std::vector<std::string> separate, unchecked;
  for (auto [endpoint, pending] : std::views::zip(options.endpoints, probes)) {
    const auto probe = pending.get();
    if (!probe)
      unchecked.push_back(endpoint);
    else if (is_separate(cluster, *probe))
      separate.push_back(endpoint);
    // The first member may be cut off from a working majority.
    else if (probe->cluster && cluster.failures_tolerated() < 0
             && probe->cluster->failures_tolerated() >= 0)
      cluster = *probe->cluster;
  }
  if (!separate.empty())
    add_first(cluster, "separate_clusters", troupepb::Finding::CRITICAL,
              fmt::format("The endpoints serve separate clusters: this one is not at {}",
                          fmt::join(separate, ", ")),
              "Clients see different keys at each. Check --endpoints. If they should be one "
              "cluster, keep one side, and add the other members with empty directories.");
  else if (!unchecked.empty() && !cluster.degraded())
    add_first(
      cluster, "endpoint_unchecked", troupepb::Finding::WARNING,
      fmt::format("No status from {}", fmt::join(unchecked, ", ")),
      "It may be at its limit of connections, or not belong to this cluster. Check its log, "
      "--endpoints and the credentials.");
  return cluster;
}

} // namespace troupe::ctl
