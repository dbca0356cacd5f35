#pragma once

#include "apps/troupe-bench/fleet/failover_channel.hpp"
#include "apps/troupe-bench/fleet/fleet_keys.hpp"

namespace troupe::bench {

/// Writes the keys that a fleet watches, on a connection of its own: steadily at --write-rate, and
/// once the markers. It retries markers. It skips steady writes while it has no connection or too
/// many calls in flight.
class fleet_writer {
public:
  fleet_writer(channel_group channels, const fleet_keys& keys);

  void poll(instant now);
  void write_markers();

  /// Whether a steady write that started after `time` has succeeded, or there are none.
  bool has_written_since(instant time) const {
    return channels_.chosen.rate == 0 || newest_success_ > time;
  }

  /// Returns the highest Raft term of any response.
  std::uint64_t raft_term() const {
    return raft_term_;
  }

  const std::string& last_error() const {
    return last_error_;
  }

private:
  void write_steady(instant now);
  void write_marker_batch(std::uint64_t first_range);
  void write(const std::vector<std::pair<std::string, std::string>>& puts,
             std::function<void(bool succeeded)> then);

  channel_group channels_;
  failover_channel channel_{channels_, 0};
  const fleet_keys& keys_;
  pace pace_;
  std::uint64_t next_write_ = 0, in_flight_ = 0, raft_term_ = 0;
  std::vector<std::uint64_t> unmarked_; // the first range of each batch that is still to be sent
  instant newest_success_;              // the start of that write
  bool token_refused_ = false, logging_in_ = false;
  std::string last_error_;
};

} // namespace troupe::bench
