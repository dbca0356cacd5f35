#include "actors/diagnostics/metrics/peer_families.hpp"

#include "messages/peer.hpp"

namespace troupe::peer {

namespace {

using metrics::family_writer;
using figures_of_members = std::map<member_id, std::shared_ptr<peer_figures>>;
using prometheus::MetricType;

template <class Read>
void write_each(const figures_of_members& members, const char* label, Read read,
                family_writer& to) {
  for (const auto& [id, figures] : members)
    to.sample({{label, hex(id)}}, static_cast<double>(read(*figures)));
}

template <class Read>
void write_pairs(const figures_of_members& members, member_id own, Read read, family_writer& to) {
  for (const auto& [id, figures] : members)
    to.sample({{"Local", hex(own)}, {"Remote", hex(id)}}, static_cast<double>(read(*figures)));
}

void write_connections(const figures_of_members& members, member_id own, family_writer& to) {
  to.begin("etcd_network_known_peers", "The current number of known peers.", MetricType::Gauge);
  // As in etcd, a member counts itself.
  to.sample({{"Local", hex(own)}, {"Remote", hex(own)}}, 1);
  write_pairs(
    members, own, [](const auto&) { return 1; }, to);
  to.begin("etcd_network_active_peers", "The current number of active peer connections.",
           MetricType::Gauge);
  write_pairs(
    members, own, [](const auto& x) { return x.active.value(); }, to);
  to.begin("etcd_network_disconnected_peers_total", "The total number of disconnected peers.",
           MetricType::Counter);
  write_pairs(
    members, own, [](const auto& x) { return x.disconnects.value(); }, to);
}

void write_traffic(const figures_of_members& members, family_writer& to) {
  to.begin("etcd_network_peer_sent_bytes_total", "The total number of bytes sent to peers.",
           MetricType::Counter);
  write_each(
    members, "To", [](const auto& x) { return x.sent_bytes.value(); }, to);
  to.begin("etcd_network_peer_received_bytes_total",
           "The total number of bytes received from peers.", MetricType::Counter);
  write_each(
    members, "From", [](const auto& x) { return x.received_bytes.value(); }, to);
  to.begin("etcd_network_peer_sent_failures_total", "The total number of send failures from peers.",
           MetricType::Counter);
  write_each(
    members, "To", [](const auto& x) { return x.sent_failures.value(); }, to);
  to.begin("etcd_network_peer_received_failures_total",
           "The total number of receive failures from peers.", MetricType::Counter);
  write_each(
    members, "From", [](const auto& x) { return x.received_failures.value(); }, to);
}

/// What both directions of snapshots have, by etcd's names.
template <class Success, class Failures, class Inflight, class Duration>
void write_snapshots(const figures_of_members& members, const std::string& direction,
                     const char* label, Success success, Failures failures, Inflight inflight,
                     Duration duration, family_writer& to) {
  const auto name = "etcd_network_snapshot_" + direction;
  to.begin(name + "_success", "Total number of successful snapshot " + direction + "s",
           MetricType::Counter);
  write_each(members, label, success, to);
  to.begin(name + "_failures", "Total number of snapshot " + direction + " failures",
           MetricType::Counter);
  write_each(members, label, failures, to);
  to.begin(name + "_inflights_total", "Total number of inflight snapshot " + direction + "s",
           MetricType::Gauge);
  write_each(members, label, inflight, to);
  to.begin(name + "_total_duration_seconds",
           "Total latency distributions of v3 snapshot " + direction + "s", MetricType::Histogram);
  for (const auto& [id, figures] : members)
    to.sample({{label, hex(id)}}, duration(*figures), 1e-9);
}

} // namespace

void write_peers(const peer_counters& from, member_id own, family_writer& to) {
  auto members = from.all();
  write_connections(members, own, to);
  write_traffic(members, to);
  to.begin("etcd_network_peer_round_trip_time_seconds", "Round-Trip-Time histogram between peers",
           MetricType::Histogram);
  for (const auto& [id, figures] : members)
    to.sample({{"To", hex(id)}}, figures->round_trip, 1e-9);
  write_snapshots(
    members, "send", "To", [](const auto& x) { return x.snapshot_send_success.value(); },
    [](const auto& x) { return x.snapshot_send_failures.value(); },
    [](const auto& x) { return x.snapshot_sends.value(); },
    [](const auto& x) -> const auto& { return x.snapshot_send_duration; }, to);
  write_snapshots(
    members, "receive", "From", [](const auto& x) { return x.snapshot_receive_success.value(); },
    [](const auto& x) { return x.snapshot_receive_failures.value(); },
    [](const auto& x) { return x.snapshot_receives.value(); },
    [](const auto& x) -> const auto& { return x.snapshot_receive_duration; }, to);
}

} // namespace troupe::peer
