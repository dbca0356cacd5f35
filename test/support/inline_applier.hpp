#pragma once

#include "actors/apply/apply_core.hpp"
#include "actors/storage/store_core.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iterator>
#include <span>
#include <utility>
#include <vector>

namespace troupe::test {

/// The apply loop and the state machine without actors: every batch is executed at once.
class inline_applier : public apply::apply_core {
public:
  inline_applier(mvcc::store& store, apply::apply_identity identity,
                 apply::auto_compaction compaction = {{}, {}}, std::int64_t quota_bytes = -1,
                 std::function<std::uint64_t()> database_size = {})
      : apply_core(identity, apply::store_core{store, identity}.overview(), std::move(compaction),
                   quota_bytes),
        machine(store, identity, std::move(database_size)) {}

  void count_in(const metrics::meter& meter, std::chrono::nanoseconds slow) {
    apply_core::count_in(meter);
    machine.count_in(meter, slow);
  }

  /// Executes all entries. `out` gets the output of the last batch, and the events, answers and
  /// proposals of all.
  void apply(std::span<const entry> entries, apply::apply_output& out) {
    enqueue({entries.begin(), entries.end()});
    drain(out);
  }

  /// A tick, and the poll that follows it.
  void tick(time_point now, apply::apply_output& out) {
    on_tick(now, out);
    drain(out);
  }

  apply::store_core machine;

private:
  template <class T>
  static void prepend(std::vector<T>& earlier, std::vector<T>& to) {
    to.insert(to.begin(), std::make_move_iterator(earlier.begin()),
              std::make_move_iterator(earlier.end()));
  }

  void drain(apply::apply_output& out) {
    while (has_batch()) {
      auto earlier = std::exchange(out, {});
      on(machine.execute(take_batch()), out);
      out.encode_answers();
      prepend(earlier.events, out.events);
      prepend(earlier.answers, out.answers);
      prepend(earlier.to_propose, out.to_propose);
    }
  }
};

} // namespace troupe::test
