#pragma once

#include "actors/admission/fairness/round_pipeline.hpp"
#include "messages/ids.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::raft {

/// A read index that somebody waits for.
struct waiting_read {
  /// The leader itself, or the follower that forwarded it.
  member_id from;
  boot_count boot;
  std::uint64_t round = 0;
};

/// The reads that wait at a leader (thesis 6.4). Each round has a number of its own and serves the
/// reads that came before it began; `round_pipeline` decides when the next one may begin.
class read_rounds {
public:
  void add(waiting_read read) {
    waiting_.push_back(read);
    ++size_;
  }

  std::size_t size() const {
    return size_;
  }

  /// Number of the newest round; 0 before the first.
  std::uint64_t round() const {
    return round_;
  }

  bool under_way() const {
    return !in_flight_.empty();
  }

  bool may_begin(time_point now) const {
    return !waiting_.empty() && in_flight_.may_begin(now);
  }

  /// The next appends are told from those before, though nobody reads.
  void count_on() {
    if (in_flight_.empty())
      ++round_;
  }

  /// @param commit the leader's commit index now.
  void begin(log_index commit, time_point now) {
    in_flight_.begin(++round_, {commit, std::exchange(waiting_, {})}, now);
  }

  /// Calls `serve(read, index)` for the reads of all rounds up to `confirmed`, which a quorum has
  /// acknowledged. The index is the commit index at the start of the read's round.
  template <class Serve>
  void finish(std::uint64_t confirmed, time_point now, Serve serve) {
    in_flight_.confirm(confirmed, now, [&](const batch& done) {
      size_ -= done.reads.size();
      for (const auto& read : done.reads)
        serve(read, done.index);
    });
  }

  /// Removes and returns all reads.
  std::vector<waiting_read> drop() {
    std::vector<waiting_read> result;
    for (const auto& [number, started, each] : in_flight_.rounds())
      result.insert(result.end(), each.reads.begin(), each.reads.end());
    result.insert(result.end(), waiting_.begin(), waiting_.end());
    in_flight_.clear();
    waiting_.clear();
    size_ = 0;
    return result;
  }

private:
  struct batch {
    log_index index;
    std::vector<waiting_read> reads;
  };

  std::uint64_t round_ = 0;
  std::size_t size_ = 0;
  round_pipeline<batch> in_flight_;
  std::vector<waiting_read> waiting_;
};

} // namespace troupe::raft
