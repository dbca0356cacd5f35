#include "actors/diagnostics/metrics/families.hpp"

#include "actors/runtime/text/utf8.hpp"
#include "messages/feature_level.hpp"
#include "messages/peer.hpp"
#include "messages/proto/keys.pb.h"
#include "messages/witness.hpp"

#include <fmt/format.h>
#include <set>
#include <string>

namespace troupe::metrics {

namespace {

constexpr double seconds = 1e-9;
constexpr double milliseconds = 1e-6;

double number(const gauge& from) {
  return static_cast<double>(from.value());
}

constexpr std::string_view names_of_apply_ops[apply_op_count] = {
  "Put",
  "DeleteRange",
  "Txn",
  "Compaction",
  "Alarm",
  "ClusterMemberAttrSet",
  "LeaseGrant",
  "LeaseRevoke",
  "LeaseCheckpoint",
  "DowngradeInfoSet",
};

template <class Bounds>
bool has_samples(const histogram<Bounds>& values) {
  for (std::size_t i = 0; i <= Bounds::count; ++i)
    if (values.in_bucket(i) > 0)
      return true;
  return false;
}

} // namespace

void write_raft(const node_counters& from, family_writer& to) {
  const auto& raft = from.raft;
  to.gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.",
           raft.leader.value() != 0 ? 1 : 0);
  to.gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.",
           number(raft.leads));
  to.gauge("etcd_server_is_learner",
           "Whether or not this member is a learner. 1 if is, 0 otherwise.", number(raft.learner));
  to.counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen.",
             raft.leader_changes.value());
  to.gauge("etcd_server_proposals_committed_total",
           "The total number of consensus proposals committed.",
           std::max(number(raft.committed_index), number(from.apply.applied_index)));
  to.gauge("etcd_server_proposals_applied_total",
           "The total number of consensus proposals applied.", number(from.apply.applied_index));
  to.gauge("etcd_server_proposals_pending", "The current number of pending proposals to commit.",
           number(from.apply.proposals_pending));
  to.counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen.",
             from.apply.proposals_failed.value());
  to.counter(
    "troupe_proposals_repeated_total",
    "Writes proposed again after a leader change or a broken link kept them out of the log.",
    from.apply.proposals_repeated.value());
  to.counter(
    "etcd_server_heartbeat_send_failures_total",
    "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
    raft.heartbeat_send_failures.value());
  to.counter("etcd_server_learner_promote_successes",
             "The total number of successful learner promotions while this member is leader.",
             raft.promote_successes.value());
  to.begin("etcd_server_learner_promote_failures",
           "The total number of failed learner promotions (likely learner not ready) while this "
           "member is leader.",
           prometheus::MetricType::Counter);
  for (std::size_t code = 0; code < failure_counter::causes; ++code)
    if (const auto count = raft.promote_failures.value(static_cast<errc>(code)); count > 0)
      to.sample({{"Reason", to_string(static_cast<errc>(code))}}, static_cast<double>(count));
  to.gauge("troupe_cluster_feature_level",
           "The cluster feature level that this member has applied.",
           number(from.apply.feature_level));
  to.gauge("troupe_supported_feature_level", "The highest feature level of this member's release.",
           supported_feature_level);
  to.gauge("etcd_debugging_auth_revision", "The current revision of auth store.",
           number(from.apply.auth_revision));
  to.gauge("troupe_raft_term", "The Raft term of this member.", number(raft.term));
  to.gauge("troupe_raft_last_index", "Index of the last entry in the log of this member.",
           number(raft.last_index));
}

void write_storage(const storage_counters& from, family_writer& to) {
  to.histogram_of("etcd_disk_wal_fsync_duration_seconds",
                  "Latency of a write and fsync of the Raft log.", from.sync_duration, seconds);
  to.histogram_of("etcd_disk_wal_write_duration_seconds",
                  "Latency of encoding, writing and syncing a batch of the Raft log.",
                  from.batch_duration, seconds);
  to.gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written to the Raft log.",
           static_cast<double>(from.bytes_written.value()));
  to.histogram_of("troupe_log_batch_entries", "Number of entries per write of the Raft log.",
                  from.batch_entries, 1);
  to.histogram_of("troupe_log_batch_bytes",
                  "Size in bytes of the entries in one write of the Raft log.", from.batch_bytes,
                  1);
}

void write_apply(const apply_counters& from, family_writer& to) {
  to.counter("etcd_server_slow_apply_total",
             "The total number of slow apply requests (likely overloaded from slow disk).",
             from.slow_applies.value());
  to.begin("etcd_server_apply_duration_seconds", "The latency distributions of applied entries.",
           prometheus::MetricType::Histogram);
  for (std::size_t op = 0; op < apply_op_count; ++op)
    for (std::size_t success = 0; success < 2; ++success)
      if (const auto& values = from.durations[op][success]; has_samples(values))
        to.sample({{"op", names_of_apply_ops[op]},
                   {"success", success == 1 ? "true" : "false"},
                   {"version", "v3"}},
                  values, seconds);
  to.histogram_of("etcd_disk_backend_commit_duration_seconds",
                  "The latency distributions of commits of the state machine's store.",
                  from.commit_duration, seconds);
  to.histogram_of("troupe_apply_batch_entries", "Entries applied with one commit of the store.",
                  from.batch_entries, 1);
}

void write_reads(const read_counters& from, family_writer& to) {
  to.begin("etcd_server_range_duration_seconds", "The latency distributions of ranges.",
           prometheus::MetricType::Histogram);
  for (std::size_t success = 0; success < 2; ++success)
    if (const auto& values = from.range_duration[success]; has_samples(values))
      to.sample({{"success", success == 1 ? "true" : "false"}}, values, seconds);
  to.counter("etcd_server_slow_read_indexes_total",
             "The total number of pending read indexes not in sync with leader's or timed out read "
             "index requests.",
             from.slow_rounds.value());
  to.counter("etcd_server_read_indexes_failed_total", "The total number of failed read indexes.",
             from.failed_rounds.value());
  to.gauge("troupe_reads_waiting",
           "Reads waiting for a ReadIndex response or for its index to be applied.",
           number(from.waiting));
  to.histogram_of("troupe_read_batch_reads", "Number of reads per batch.", from.batch_reads, 1);
}

void write_leases(const lease_counters& from, family_writer& to) {
  to.counter("etcd_debugging_lease_granted_total", "The total number of granted leases.",
             from.granted.value());
  to.counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.",
             from.revoked.value());
  to.counter("etcd_debugging_lease_renewed_total",
             "The number of renewed leases seen by the leader.", from.renewed.value());
  to.histogram_of("etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.",
                  from.ttl_seconds, 1);
  to.counter("etcd_debugging_server_lease_expired_total", "The total number of expired leases.",
             from.expired.value());
}

void write_watches(const watch_counters& from, family_writer& to) {
  to.gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.",
           number(from.streams));
  to.gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", number(from.watches));
  to.gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.",
           number(from.slow_watches));
  to.counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.",
             from.events.value());
  to.gauge("etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent.",
           number(from.pending_events));
  to.gauge("troupe_watch_held_bytes",
           "Memory of watch responses queued because their clients read too slowly.",
           number(from.held_bytes));
  to.gauge("troupe_watch_unconfirmed_bytes",
           "Bytes of watch responses passed to connections and waiting for flow-control window.",
           number(from.unconfirmed_bytes));
  to.histogram_of("etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
                  "Time to queue a watch response with events for its connection.",
                  from.send_duration, 1e-9);
  to.histogram_of("etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
                  "Time to queue a watch response, divided by its events.",
                  from.send_duration_per_event, 1e-9);
  to.histogram_of("etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
                  "Time to encode and queue a watch response without events.",
                  from.control_duration, 1e-9);
  to.histogram_of(
    "etcd_debugging_server_watch_send_loop_progress_duration_seconds",
    "Time to select the watches of a stream that get a periodic progress notification.",
    from.progress_duration, 1e-9);
}

void write_operations(const node_counters& from, family_writer& to) {
  to.counter("etcd_mvcc_put_total", "Total number of puts seen by this member.",
             from.apply.puts.value());
  to.counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.",
             from.apply.deletes.value());
  to.counter("etcd_mvcc_range_total", "Total number of ranges seen by this member.",
             from.apply.ranges.value() + from.reads.ranges.value());
  to.counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.",
             from.apply.txns.value() + from.reads.txns.value());
  to.gauge("etcd_debugging_mvcc_total_put_size_in_bytes",
           "The total size of put keys and values seen by this member.",
           static_cast<double>(from.apply.put_bytes.value()));
}

void write_store(const store_numbers& from, family_writer& to) {
  auto show = [&](const char* name, const char* help, const auto& value) {
    if (value)
      to.gauge(name, help, static_cast<double>(*value));
  };
  show("etcd_mvcc_db_total_size_in_bytes",
       "Size of the database in bytes, in files and memtables, including old revisions.",
       from.bytes);
  show("etcd_mvcc_db_total_size_in_use_in_bytes",
       "Size of the database in bytes, excluding space that compaction will reclaim.",
       from.bytes_in_use);
  show("etcd_debugging_mvcc_current_revision", "The current revision of store.", from.revision);
  show("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.",
       from.compacted);
  show("etcd_debugging_mvcc_keys_total", "Total number of keys.", from.keys);
}

void write_alarms(const alarm_gauges& from, family_writer& to) {
  to.begin("etcd_debugging_server_alarms", "Alarms for every member in cluster. 1 for active.",
           prometheus::MetricType::Gauge);
  for (const auto& [alarm, active] : from.each()) {
    const auto& [type, member] = alarm;
    const auto name = type == 1 ? "NOSPACE" : type == 2 ? "CORRUPT" : std::to_string(type);
    to.sample({{"alarm_type", name}, {"server_id", hex(member_id{member})}}, active ? 1 : 0);
  }
}

void write_quotas(const quota_figures& from, quota_label label, family_writer& to) {
  constexpr std::size_t max_samples = 100;
  const auto report = from.get();
  if (!report)
    return;
  to.begin("troupe_prefix_quota_usage_ratio",
           "The share of its quota that a prefix uses, for the 100 fullest. From 1 on it refuses "
           "new keys.",
           prometheus::MetricType::Gauge);
  std::set<std::string> written;
  for (const auto& each : report->folders()) {
    std::string name = "*";
    if (label != quota_label::none)
      name = label == quota_label::folder ? each.folder() : each.quota().prefix();
    if (written.size() < max_samples && written.insert(name).second)
      to.sample({{"prefix", is_utf8(name) ? name : fmt::format("{:?}", name)}},
                static_cast<double>(each.percent()) / 100);
  }
}

void write_maintenance(const maintenance_counters& from, family_writer& to) {
  to.gauge("etcd_disk_defrag_inflight",
           "Whether or not defrag is active on the member. 1 means active, 0 means not.",
           number(from.defragmenting));
  to.histogram_of("etcd_disk_backend_defrag_duration_seconds",
                  "The latency distribution of backend defragmentation.", from.defragment_duration,
                  seconds);
  to.histogram_of("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
                  "Bucketed histogram of db compaction total duration.", from.compaction_duration,
                  milliseconds);
  to.counter("etcd_debugging_mvcc_db_compaction_keys_total",
             "Total number of db keys compacted (an estimate).", from.compacted_versions.value());
  to.gauge("etcd_debugging_mvcc_db_compaction_last",
           "The unix time of the last db compaction. Resets to 0 on start.",
           number(from.last_compaction));
  to.counter("troupe_compaction_rewrites_total",
             "Compactions that rewrote some or all keys to reclaim space.",
             from.compaction_rewrites.value());
  to.histogram_of("etcd_disk_backend_snapshot_duration_seconds",
                  "The latency distribution of backend snapshots sent to clients.",
                  from.backup_duration, seconds);
  to.gauge("troupe_backup_stored_timestamp_seconds",
           "Unix time up to which a continuous backup that follows this member is stored, or 0.",
           number(from.backup_stored_until));
  to.histogram_of("etcd_debugging_snap_save_total_duration_seconds",
                  "The latency distribution of flushes that allow the Raft log to be truncated.",
                  from.flush_duration, seconds);
  to.histogram_of("etcd_mvcc_hash_duration_seconds",
                  "The latency distribution of storage hash operation.", from.hash_duration,
                  seconds);
  to.histogram_of("etcd_mvcc_hash_rev_duration_seconds",
                  "The latency distribution of storage hash by revision operation.",
                  from.hash_kv_duration, seconds);
  to.counter(
    "troupe_store_damage_found_total",
    "The number of damaged files found, and of scans whose keys did not match the state hash.",
    from.damage_found.value());
  to.gauge(
    "troupe_scrub_last_pass_timestamp_seconds",
    "Unix time at which the scrub last finished verifying all files; 0 before the first pass.",
    number(from.last_scrub));
  to.gauge("troupe_disk_size_bytes",
           "Size of the volume of the data or of the log, whichever has less available.",
           number(from.disk_bytes));
  to.gauge("troupe_disk_available_bytes", "Bytes that the member can still write to that volume.",
           number(from.disk_available_bytes));
  to.begin("troupe_damaged_files", "The number of files that failed their last check.",
           prometheus::MetricType::Gauge);
  to.sample({{"kind", "store"}}, number(from.damaged_store_files));
  to.sample({{"kind", "log"}}, number(from.damaged_log_files));
  to.counter("troupe_member_differences_found_total",
             "The number of times that a peer's state hash differed from the majority's.",
             from.peers_differing.value());
  to.gauge("troupe_state_quarantined",
           "1 while this member is quarantined because its state is corrupt, 0 otherwise.",
           number(from.quarantined));
}

void write_degradation(const health_counters& from, family_writer& to) {
  to.begin("troupe_member_degraded", "1 for the cause by which this member is degraded, else 0.",
           prometheus::MetricType::Gauge);
  const auto current = from.cause.value();
  for (std::uint8_t cause = 1; cause < health_cause_count; ++cause)
    to.sample({{"cause", label_of(static_cast<health_cause>(cause))}}, cause == current ? 1 : 0);
  to.gauge("troupe_member_refusing",
           "1 while this member is so degraded that it refuses requests, or cannot finish writes.",
           number(from.refusing));
  to.counter("troupe_degraded_leader_transfers_total",
             "The number of leadership transfers that this member began because it was degraded.",
             from.handovers.value());
}

void write_witness(const witness_counters& from, family_writer& to) {
  to.begin("troupe_witness_state", "1 for the state of the witness as this member sees it, else 0.",
           prometheus::MetricType::Gauge);
  const auto current = from.state.value();
  for (std::uint8_t state = 0; state < witness_state_count; ++state)
    to.sample({{"state", label_of(static_cast<witness_state>(state))}}, state == current ? 1 : 0);
  to.gauge("troupe_witness_alone", "1 while this member commits without its peer.",
           number(from.alone));
  to.counter("troupe_witness_writes_total",
             "The number of compare-and-swap requests sent to the witness.", from.writes.value());
}

void write_process(const process_stats& from, family_writer& to) {
  to.begin("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.",
           prometheus::MetricType::Counter);
  to.sample({}, from.cpu_seconds);
  auto open = static_cast<double>(from.open_descriptors);
  auto most = static_cast<double>(from.max_descriptors);
  to.gauge("process_open_fds", "Number of open file descriptors.", open);
  to.gauge("process_max_fds", "Maximum number of open file descriptors.", most);
  to.gauge("os_fd_used", "The number of used file descriptors.", open);
  to.gauge("os_fd_limit", "The file descriptor limit.", most);
  to.gauge("process_resident_memory_bytes", "Resident memory size in bytes.",
           static_cast<double>(from.resident_bytes));
  to.gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.",
           static_cast<double>(from.virtual_bytes));
  to.gauge("process_virtual_memory_max_bytes",
           "Maximum amount of virtual memory available in bytes.",
           static_cast<double>(from.max_virtual_bytes));
  if (from.received_bytes && from.transmitted_bytes) {
    to.begin("process_network_receive_bytes_total",
             "Bytes received over IPv4 in the network namespace of the process.",
             prometheus::MetricType::Counter);
    to.sample({}, *from.received_bytes);
    to.begin("process_network_transmit_bytes_total",
             "Bytes sent over IPv4 in the network namespace of the process.",
             prometheus::MetricType::Counter);
    to.sample({}, *from.transmitted_bytes);
  }
  to.gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.",
           from.start_seconds);
  to.gauge("troupe_process_threads", "Threads of this process.", static_cast<double>(from.threads));
}

void write_edges(const std::vector<edge_source>& from, family_writer& to) {
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
  for (const auto& source : from) {
    received += source.edge->bytes_received.get();
    sent += source.edge->bytes_sent.get();
  }
  to.counter("etcd_network_client_grpc_received_bytes_total",
             "The total number of bytes received from clients.", received);
  to.counter("etcd_network_client_grpc_sent_bytes_total",
             "The total number of bytes sent to clients.", sent);
  auto per_edge = [&](const char* name, const char* help, prometheus::MetricType type,
                      edge_counter edge_counters::* which, double unit = 1) {
    to.begin(name, help, type);
    for (const auto& source : from)
      to.sample({{"edge", std::to_string(source.number)}},
                static_cast<double>(((*source.edge).*which).get()) * unit);
  };
  using enum prometheus::MetricType;
  per_edge("troupe_edge_connections", "Open client connections.", Gauge,
           &edge_counters::connections_open);
  per_edge("troupe_edge_connections_accepted_total", "Client connections accepted.", Counter,
           &edge_counters::connections_accepted);
  per_edge("troupe_edge_connections_cut_total",
           "Client connections closed forcibly, such as after an error or a timeout.", Counter,
           &edge_counters::connections_cut);
  per_edge(
    "troupe_edge_connections_limit",
    "Limit of troupe_edge_connections, set by open files and memory. 0 for the metrics port.",
    Gauge, &edge_counters::connections_limit);
  per_edge("troupe_edge_connections_rejected_total", "Client connections closed at that limit.",
           Counter, &edge_counters::connections_rejected);
  per_edge("troupe_edge_batches_total",
           "Batches of gRPC call events dispatched by this I/O thread.", Counter,
           &edge_counters::batches);
  per_edge("troupe_edge_events_total",
           "gRPC call events (such as requests and cancellations) dispatched by this I/O thread.",
           Counter, &edge_counters::events);
  per_edge("troupe_edge_answers_total",
           "gRPC response messages and statuses passed to this I/O thread for sending.", Counter,
           &edge_counters::answers);
  per_edge("troupe_edge_http_requests_total", "Plain HTTP requests received.", Counter,
           &edge_counters::http_requests);
  per_edge("troupe_edge_loop_lag_seconds",
           "Event loop lag of this I/O thread at its last timer tick.", Gauge,
           &edge_counters::loop_lag_microseconds, 1e-6);
  per_edge("troupe_edge_loop_lag_max_seconds",
           "Maximum event loop lag of this I/O thread since the start.", Gauge,
           &edge_counters::max_loop_lag_microseconds, 1e-6);
}

} // namespace troupe::metrics
