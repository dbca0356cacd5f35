#include "actors/relay/relay_families.hpp"

namespace troupe::relays {

void write_feed(const feed_statistics& from, const feed_config& limits,
                metrics::family_writer& to) {
  const auto gauge = [&](const char* name, const char* help, auto value) {
    to.gauge(name, help, static_cast<double>(value));
  };
  gauge("troupe_relay_upstream_connected",
        "1 if the upstream watches are open and the upstream has a leader, 0 otherwise.",
        from.problem.empty());
  gauge("troupe_relay_revision", "All events up to this revision have been received.",
        from.revision);
  gauge("troupe_relay_upstream_revision", "The newest revision that the upstream is known to have.",
        from.upstream_revision);
  gauge("troupe_relay_lag_revisions", "Revisions by which the relay is behind its upstream.",
        from.lag_revisions);
  gauge("troupe_relay_upstream_watches", "Permanent upstream watches, one per prefix.",
        from.upstream_watches);
  gauge("troupe_relay_ring_bytes", "Memory of the ring buffer of recent events.", from.ring_bytes);
  gauge("troupe_relay_ring_limit_bytes",
        "Limit of troupe_relay_ring_bytes, a share of --memory-budget-bytes.", limits.ring_bytes);
  gauge("troupe_relay_ring_oldest_revision",
        "The oldest revision that a watch can start at from the ring buffer.",
        from.ring_oldest_revision);
  gauge("troupe_relay_catch_ups",
        "Catch-ups: upstream streams that fetch events older than the ring buffer.",
        from.catch_ups_running);
  gauge("troupe_relay_catch_ups_waiting",
        "Client watches waiting for events from a catch-up watch.", from.catch_ups_waiting);
  gauge("troupe_relay_catch_up_bytes", "Memory of events fetched by catch-up watches.",
        from.catch_up_bytes);
  to.counter("troupe_relay_catch_ups_total", "Catch-up streams started.", from.catch_ups_started);
  to.counter("troupe_relay_upstream_events_total", "Events received from the upstream watches.",
             from.events_received);
  to.counter("troupe_relay_upstream_reconnects_total",
             "Times that a permanent upstream watch was created again.", from.reconnects);
  to.counter("troupe_relay_compactions_missed_total",
             "Times that the upstream compacted events before the relay had received them.",
             from.compactions_missed);
  to.counter("troupe_relay_upstream_resets_total",
             "Times that the upstream was restored from a backup, or was another cluster.",
             from.resets);
}

void write_cache(const cache_config& config, metrics::family_writer& to) {
  const auto& from = *config.counters;
  to.counter("troupe_relay_cache_hits_total", "Range responses served from the cache.",
             from.hits.value());
  to.counter("troupe_relay_cache_misses_total", "Range calls that were forwarded.",
             from.misses.value());
  to.counter("troupe_relay_cache_checks_total",
             "Upstream calls that check the permission and revision of cached reads.",
             from.checks.value());
  to.counter("troupe_relay_cache_loads_total", "Loads of a key range into the cache.",
             from.loads.value());
  to.counter("troupe_relay_cache_overflows_total",
             "Key ranges that were evicted or not loaded for lack of memory.",
             from.overflows.value());
  to.gauge("troupe_relay_cache_ranges", "Key ranges in the cache.",
           static_cast<double>(from.ranges.value()));
  to.gauge("troupe_relay_cache_bytes", "Memory of cached keys, values and their history.",
           static_cast<double>(from.bytes.value()));
  to.gauge("troupe_relay_cache_limit_bytes",
           "Limit of troupe_relay_cache_bytes, a share of --memory-budget-bytes.",
           static_cast<double>(config.max_bytes));
}

void write_forwarding(const forwarder_counters& from, const keep_alive_counters& keep_alives,
                      metrics::family_writer& to) {
  to.gauge("troupe_relay_forwarded_calls", "Forwarded calls and streams that are open.",
           static_cast<double>(from.open.value()));
  to.gauge("troupe_relay_forwarded_bytes", "Memory of open forwarded calls and their requests.",
           static_cast<double>(from.held_bytes.value()));
  to.counter("troupe_relay_forwarded_calls_total", "Calls and streams accepted for forwarding.",
             from.started.value());
  to.counter("troupe_relay_rejected_calls_total",
             "Calls rejected and streams ended for lack of memory.",
             from.rejected.value() + keep_alives.rejected.value());
  to.gauge("troupe_relay_keep_alive_streams", "Open LeaseKeepAlive streams of clients.",
           static_cast<double>(keep_alives.client_streams.value()));
  to.gauge("troupe_relay_keep_alive_upstream_streams", "Upstream streams that they share.",
           static_cast<double>(keep_alives.upstream_streams.value()));
}

void write_access(const access_counters& from, metrics::family_writer& to) {
  to.counter("troupe_relay_auth_checks_total", "Upstream calls that check watch permissions.",
             from.checks);
  to.counter("troupe_relay_auth_check_failures_total",
             "Upstream permission checks that failed without granting or denying access.",
             from.failed_checks);
  to.gauge("troupe_relay_auth_tokens", "Tokens whose permissions are cached.",
           static_cast<double>(from.tokens));
}

} // namespace troupe::relays
