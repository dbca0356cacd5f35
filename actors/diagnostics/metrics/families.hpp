#pragma once

#include "actors/diagnostics/metrics/family_writer.hpp"
#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/diagnostics/metrics/process_stats.hpp"
#include "actors/runtime/counters/counters.hpp"
#include "actors/runtime/counters/edge_counters.hpp"
#include "actors/runtime/counters/rpc_counters.hpp"

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace troupe::metrics {

/// One edge and what it counts in.
struct edge_source {
  std::uint32_t number = 0;
  std::shared_ptr<const edge_counters> edge;
  std::shared_ptr<const rpc_counters> calls;
};

// Each shows one group of metrics.

void write_raft(const node_counters& from, family_writer& to);
void write_storage(const storage_counters& from, family_writer& to);
void write_apply(const apply_counters& from, family_writer& to);
void write_reads(const read_counters& from, family_writer& to);
void write_leases(const lease_counters& from, family_writer& to);
void write_watches(const watch_counters& from, family_writer& to);
/// Operations on the store, wherever they ran.
void write_operations(const node_counters& from, family_writer& to);
void write_store(const store_numbers& from, family_writer& to);
/// One sample per alarm and the member that it is about, also after it was taken back.
void write_alarms(const alarm_gauges& from, family_writer& to);
/// What labels the usage of quotas. Each label gets the usage of its fullest folder.
enum class quota_label : std::uint8_t { none, pattern, folder };
void write_quotas(const quota_figures& from, quota_label label, family_writer& to);
void write_maintenance(const maintenance_counters& from, family_writer& to);

void write_degradation(const health_counters& from, family_writer& to);
void write_witness(const witness_counters& from, family_writer& to);
void write_process(const process_stats& from, family_writer& to);
void write_edges(const std::vector<edge_source>& from, family_writer& to);
/// `grpc_server_*` and `etcd_server_client_requests_total`, summed over all edges.
void write_calls(const std::vector<edge_source>& from, family_writer& to);

} // namespace troupe::metrics
