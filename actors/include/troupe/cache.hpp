#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <troupe/client.hpp>

namespace caf {

class actor;

} // namespace caf

namespace troupe {

struct cache_options {
  /// The memory of keys, values and history. If the keys and values alone need more, the cache ends
  /// with `error_code::too_large`. While it reloads them, it holds a second copy.
  std::size_t max_bytes = std::size_t{256} << 20;
  /// The part of it for older values, which serve reads at a revision and slow subscribers.
  std::size_t history_bytes = std::size_t{16} << 20;
};

/// A live copy of a range of keys in memory. It always shows the keys as they were at one revision,
/// also while the cluster cannot be reached. It resumes after a lost connection, and reloads the
/// keys after a compaction or a restore.
///
/// Thread-safe. Copies share one cache. If it has ended, for example because the permission was
/// revoked, every call throws that `kv::error`.
class cache {
public:
  /// Keeps a cache and the callbacks of `subscribe` alive. When the destructor of the last copy has
  /// returned, no callback runs. In a callback it does not wait, but no new one starts.
  class subscription {
    friend class cache;
    std::shared_ptr<void> owner_;
  };

  /// Waits until the keys are loaded, within the timeout. @throws kv::error
  cache(const client& store, kv::key_range keys, const cache_options& options = {},
        const kv::call_options& loading = {});

  /// These read from memory, by default at `revision()`, and return the revision that was read.
  /// @throws kv::error if the keys are not cached, or the revision is not in the history.
  kv::get_result get(const std::string& key, std::int64_t at_revision = 0) const;
  kv::range_result list(const kv::key_range& keys, std::int64_t at_revision = 0) const;
  kv::range_result list() const;

  /// The cache has all changes up to this revision. Only a restore of the cluster lowers it.
  std::int64_t revision() const;

  /// Waits until `revision()` is at least `wanted`, which may be that of a write to any key.
  /// Returns false after `timeout` or a request to stop.
  bool wait_for(std::int64_t wanted, std::chrono::milliseconds timeout = kv::forever,
                const std::stop_token& stop = {}) const;

  /// Waits until the cache has every write that completed before this call, and returns its
  /// revision. @throws kv::error after the timeout.
  std::int64_t sync(const kv::call_options& options = {}) const;

  /// Calls `on_change` with the current keys (`changes::reset`), and then with each change after
  /// the cache has applied it. A subscriber that falls behind the history gets another reset.
  /// `on_end` is called if the cache ends or `on_change` throws. Callbacks may block.
  [[nodiscard]] subscription subscribe(std::function<void(const kv::changes&)> on_change,
                                       std::function<void(const kv::error&)> on_end = {}) const;

  /// The same for an actor of this process, with the messages of `kv::follow` (see
  /// <troupe/client_actor.hpp>). It lasts until the actor exits or the cache is destroyed.
  /// `troupe::client_shared` does not have it.
  kv::subscription_id notify(const caf::actor& subscriber) const;

private:
  struct impl;
  std::shared_ptr<impl> impl_;
};

} // namespace troupe
