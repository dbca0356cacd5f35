#pragma once

#include "actors/sim/scenario/kv_wire.hpp"
#include "actors/sim/scenario/rpc_client.hpp"

#include <cstdint>
#include <random>

namespace troupe::sim {

/// The clients of one `open_load` or `closed_load`. They retry a failed write on the next member,
/// for up to 5 s: every other client at once, the rest with exponential backoff.
class load_clients {
public:
  struct counts {
    /// Writes begun, without their retries.
    std::uint64_t offered = 0;
    // Attempts, by outcome.
    std::uint64_t acknowledged = 0;
    std::uint64_t refused = 0;
    std::uint64_t unknown = 0;
    std::uint64_t in_flight = 0;
  };

  /// Schedules the load. The object must stay in place as long as the cluster runs.
  load_clients(cluster& members, rpc_client& rpc, const fault& load, std::uint64_t seed);

  const counts& seen() const {
    return seen_;
  }

private:
  struct write {
    std::uint64_t client = 0;
    sim_time begun{0};
    unsigned failures = 0;
  };

  bool is_over() const {
    return cluster_.now() >= load_.at + load_.lasts;
  }

  void arrive();
  void begin_write(std::uint64_t client);
  void send(write what);
  void finish(write what, errc result);

  cluster& cluster_;
  rpc_client& rpc_;
  fault load_;
  std::mt19937_64 random_;
  rpc_method method_ = rpc_method::kv_put;
  /// All writes are equal.
  blob request_;
  counts seen_;
};

} // namespace troupe::sim
