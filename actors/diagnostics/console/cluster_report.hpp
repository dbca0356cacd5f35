#pragma once

#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/peer/peer_counters.hpp"
#include "messages/clock.hpp"
#include "messages/member_status.hpp"
#include "messages/proto/diagnostics.pb.h"
#include "messages/proto/rpc.pb.h"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace troupe::console {

/// Where the figures of the serving member come from.
struct local_sources {
  std::shared_ptr<const metrics::node_metrics> metrics;
  std::shared_ptr<peer::peer_counters> peers;
  std::shared_ptr<const clock> time;
  /// When `metrics` began to count.
  time_point started;
  /// `--warning-unary-request-duration`.
  std::chrono::nanoseconds slow_threshold{0};
  cluster_id cluster = {};
  std::string name = {};
  bool auto_compaction = false;
  unsigned election_timeout_ms = 0;
  /// The end of the Raft log was unreadable when the member started.
  bool lost_log_tail = false;
  /// See `MemberStatus.started_peer_urls`.
  std::set<std::string> peer_urls = {};

  bool is_connected(member_id peer) const;
  /// 0 if it is not known, or the peer is not connected.
  std::uint64_t round_trip_us(member_id peer) const;
};

/// What one poll has collected.
struct cluster_report {
  etcdserverpb::StatusResponse status;
  /// Empty if MemberList did not respond in time. The caller has then been checked only by Status,
  /// so the report shows no more than Status and the metrics do.
  std::optional<etcdserverpb::MemberListResponse> members;
  /// Of the members that have responded, and of the serving one.
  std::map<member_id, status_report_v1> reports;
  /// Only for a Diagnostics call.
  std::map<member_id, troupepb::MemberDetails> details;
  bool auth_enabled = false;
  std::string user;
  /// Also true while auth is off.
  bool is_root = false;
};

/// Returns the response body of /console/api/cluster.
std::string to_json(const cluster_report& report, const local_sources& local);

} // namespace troupe::console
