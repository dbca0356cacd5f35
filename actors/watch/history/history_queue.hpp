#pragma once

#include "actors/watch/history/history_core.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

namespace troupe::watch {

/// Orders the reads of a `history_core`. Each step divides its work among three kinds of reads:
///
/// - Those nearest to the current revision, so that they do not wait for old ones.
/// - Those of small ranges, in the order of arrival. They need no scan.
/// - The oldest. They catch up with the others, so that all share about one pass.
///
/// It needs no bound: a watcher has one read at a time, and an abandoned read ends after a few
/// turns. Pure.
class history_queue {
public:
  using reply = std::function<void(history_core::part&&)>;

  /// A later `step` calls `on_part` once. That call must not add a read.
  void add(history_query query, reply on_part);

  /// Does a few milliseconds of work.
  void step(history_core& core);

  bool empty() const {
    return reads_.empty();
  }

private:
  struct pending_read {
    history_query query;
    reply on_part;
    unsigned turns = 0;
  };

  void take_turn(history_core& core, std::uint64_t id);

  /// By id, which is the order of arrival.
  std::map<std::uint64_t, pending_read> reads_;
  /// The next revision and the id of each read.
  std::set<std::pair<std::int64_t, std::uint64_t>> positions_;
  std::uint64_t next_id_ = 0;
  /// The reads below this id need a scan.
  std::uint64_t next_unchecked_ = 0;
};

} // namespace troupe::watch
