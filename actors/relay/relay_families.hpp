#pragma once

#include "actors/diagnostics/metrics/family_writer.hpp"
#include "actors/relay/access/access_options.hpp"
#include "actors/relay/cache/cache_config.hpp"
#include "actors/relay/feed/feed_config.hpp"
#include "actors/relay/forwarder.hpp"
#include "actors/relay/leases/keep_alive_actor.hpp"

/// The metrics that only a relay has.
namespace troupe::relays {

void write_feed(const feed_statistics& from, const feed_config& limits, metrics::family_writer& to);
void write_cache(const cache_config& config, metrics::family_writer& to);
void write_forwarding(const forwarder_counters& from, const keep_alive_counters& keep_alives,
                      metrics::family_writer& to);
void write_access(const access_counters& from, metrics::family_writer& to);

} // namespace troupe::relays
