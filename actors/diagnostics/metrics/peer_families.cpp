#include "actors/diagnostics/metrics/peer_families.hpp"

#include "messages/peer.hpp"

namespace troupe::peer {

namespace {

using metrics::family_writer;
using figures_of_members = std::map<member_id, std::shared_ptr<peer_figures>>;
using enum prometheus::MetricType;

void write_connections(const figures_of_members& members, member_id own, family_writer& to) {
  const auto sample = [&](member_id remote, auto value) {
    to.sample({{"Local", hex(own)}, {"Remote", hex(remote)}}, static_cast<double>(value));
  };
  to.begin("etcd_network_known_peers", "The current number of known peers.", Gauge);
  // As in etcd, a member counts itself.
  sample(own, 1);
  for (const auto& [id, figures] : members)
    sample(id, 1);
  to.begin("etcd_network_active_peers", "The current number of active peer connections.", Gauge);
  for (const auto& [id, figures] : members)
    sample(id, figures->active.value());
  to.begin("etcd_network_disconnected_peers_total", "The total number of disconnected peers.",
           Counter);
  for (const auto& [id, figures] : members)
    sample(id, figures->disconnects.value());
}

} // namespace

void write_peers(const peer_counters& from, member_id own, family_writer& to) {
  const auto members = from.all();
  write_connections(members, own, to);
  const auto family = [&](const std::string& name, const std::string& help,
                          prometheus::MetricType type, const char* label, auto field) {
    to.begin(name, help, type);
    for (const auto& [id, figures] : members)
      if constexpr (requires { (*figures.*field).value(); })
        to.sample({{label, hex(id)}}, static_cast<double>((*figures.*field).value()));
      else
        to.sample({{label, hex(id)}}, *figures.*field, 1e-9);
  };
  family("etcd_network_peer_sent_bytes_total", "The total number of bytes sent to peers.", Counter,
         "To", &peer_figures::sent_bytes);
  family("etcd_network_peer_received_bytes_total", "The total number of bytes received from peers.",
         Counter, "From", &peer_figures::received_bytes);
  family("etcd_network_peer_sent_failures_total", "The total number of send failures from peers.",
         Counter, "To", &peer_figures::sent_failures);
  family("etcd_network_peer_received_failures_total",
         "The total number of receive failures from peers.", Counter, "From",
         &peer_figures::received_failures);
  family("etcd_network_peer_round_trip_time_seconds", "Round-Trip-Time histogram between peers",
         Histogram, "To", &peer_figures::round_trip);
  const auto snapshots = [&](const std::string& direction, const char* label, auto success,
                             auto failures, auto inflight, auto duration) {
    const auto name = "etcd_network_snapshot_" + direction;
    family(name + "_success", "Total number of successful snapshot " + direction + "s", Counter,
           label, success);
    family(name + "_failures", "Total number of snapshot " + direction + " failures", Counter,
           label, failures);
    family(name + "_inflights_total", "Total number of inflight snapshot " + direction + "s", Gauge,
           label, inflight);
    family(name + "_total_duration_seconds",
           "Total latency distributions of v3 snapshot " + direction + "s", Histogram, label,
           duration);
  };
  snapshots("send", "To", &peer_figures::snapshot_send_success,
            &peer_figures::snapshot_send_failures, &peer_figures::snapshot_sends,
            &peer_figures::snapshot_send_duration);
  snapshots("receive", "From", &peer_figures::snapshot_receive_success,
            &peer_figures::snapshot_receive_failures, &peer_figures::snapshot_receives,
            &peer_figures::snapshot_receive_duration);
}

} // namespace troupe::peer
