#pragma once

#include "apps/troupe-bench/load/delivery_ledger.hpp"
#include "apps/troupe-bench/load/object_source.hpp"
#include "apps/troupe-bench/load/watch_swarm.hpp"
#include "apps/troupe-bench/scenarios/scenarios.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <utility>

namespace troupe::bench {

inline constexpr std::uint32_t api_servers = 3;

struct resource_shape {
  std::string name;
  std::uint64_t objects = 0;
  object_text text;
  double calls_per_second = 0;
  std::vector<object_source::verb> cycle;
  std::uint64_t calls_in_flight = 128;
  /// The load ends on time. Otherwise it has a fixed number of calls, so that a server that falls
  /// behind does not get less work.
  bool ends_on_time = false;
};

/// One Kubernetes resource: its objects, their load, and a connection and a watch per API server.
/// As a job, it runs the load and measures how far the watches are behind it.
class watched_resource : public job {
public:
  /// Creates the objects and the watchers.
  watched_resource(event_loop& loop, const settings& chosen, const resource_shape& shape);

  const object_source& objects() const {
    return objects_;
  }

  /// Returns the revision of the last event that all watchers have received, or 0.
  std::int64_t watched_revision() const {
    return std::ranges::min(revisions_);
  }

  instant step(instant now) override;

  /// Waits for the end of the load and for its events, and reports both.
  void finish(event_loop& loop, nanoseconds event_timeout, outcome& to);

private:
  std::string name_;
  std::uint64_t created_;
  std::vector<connection*> over_;
  object_source objects_;
  watch_swarm watchers_;
  call_load load_;
  delivery_ledger ledger_{api_servers};
  std::array<key_digest, api_servers> caches_; // as each watcher's events leave the objects
  std::array<std::int64_t, api_servers> revisions_{};
  /// Sampled writes that a watcher has not received yet, and when they were acknowledged.
  std::deque<std::pair<std::int64_t, instant>> unwatched_;
  instant next_sample_;
  histogram watch_delays_;
};

} // namespace troupe::bench
