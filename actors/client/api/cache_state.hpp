#pragma once

#include "actors/client/api/call_context.hpp"
#include "actors/client/recipes/range_copy.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <troupe/cache.hpp>
#include <unordered_set>

namespace troupe::clients {

/// The contents of a `troupe::cache`, between the event loop and the program's threads. A
/// subscriber has no queue, only a position in the history. Thread-safe.
class cache_state {
public:
  struct position {
    /// Counts the loads of the keys.
    std::uint64_t generation = 0;
    std::int64_t revision = 0;
  };

  struct cursor {
    kv::subscription_id id;
    position reached;
    bool has_keys = false;
    /// Called under the lock when `next` has a result again. It must not block.
    std::function<void()> wake = {};
  };

  cache_state(const kv::key_range& keys, const cache_options& options)
      : keys_{mvcc::key_range::of(keys.key, keys.range_end)}, options_{options} {}

  /// Takes an update of `cache_follow`. Returns false if the keys do not fit; `end` must follow.
  bool apply(kv::changes update);
  void end(const kv::error& reason);

  /// These throw the error with which the cache has ended.
  kv::range_result list(const kv::key_range& keys, std::int64_t revision) const;
  position current() const;
  /// Returns whether both parts of `wanted` were reached in time.
  bool wait_for(position wanted, std::chrono::milliseconds timeout,
                const std::stop_token& stop = {}) const;

  /// Returns a subscriber's next update or the cache's end. If there is none, it keeps `reader`
  /// until it wakes it, or until `forget`.
  std::optional<result_or_error<kv::changes>> next(cursor& reader);
  void forget(cursor& reader);

private:
  void throw_if_ended() const;
  void wake_all();

  const mvcc::key_range keys_;
  const cache_options options_;
  mutable std::mutex mutex_;
  mutable std::condition_variable_any changed_;
  /// Null before the first load and after the end.
  std::unique_ptr<range_copy> copy_;
  std::uint64_t generation_ = 0;
  std::optional<kv::error> end_;
  std::unordered_set<cursor*> idle_;
};

} // namespace troupe::clients
