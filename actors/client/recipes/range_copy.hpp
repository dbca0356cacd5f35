#pragma once

#include "storage/mvcc/event.hpp"

#include <cstddef>
#include <deque>
#include <list>
#include <map>

namespace troupe::clients {

/// An in-memory copy of some keys with their recent history: the core of `troupe::cache` and of a
/// relay's cache. It can be read at every revision from `compacted()` to `revision()`. Pure.
class range_copy final : public mvcc::source {
public:
  /// Starts empty at revision `start`.
  explicit range_copy(std::int64_t start) : oldest_{start}, revision_{start} {}

  range_copy(const range_copy&) = delete;
  range_copy& operator=(const range_copy&) = delete;

  /// Returns the memory of one version of a key, including the allocator's overhead.
  static constexpr std::size_t footprint(std::size_t key_and_value_bytes) {
    return key_and_value_bytes + key_and_value_bytes / 8 + 224;
  }

  /// Adds a key that exists at the start revision. Must precede all events.
  void load(mvcc::key_value kv);

  /// Adds the next event, unless it is not above `revision()`. `advance` makes it visible.
  void apply(mvcc::event event);

  /// Records that all events up to `through` have been applied.
  void advance(std::int64_t through);

  /// Drops the history before revision `floor`.
  void compact(std::int64_t floor);

  /// Drops the oldest history until at most `max_bytes` remain. Returns whether that was possible.
  bool shrink_to(std::size_t max_bytes);

  /// Shows the events above revision `after` with their previous values or null, in whole
  /// revisions and up to about `max_bytes`. A deletion has version 0. Returns the revision that was
  /// reached. `after` must be readable.
  std::int64_t replay(std::int64_t after, std::size_t max_bytes,
                      const std::function<void(const mvcc::key_value_view& current,
                                               const mvcc::key_value_view* previous)>& show) const;

  std::size_t bytes() const {
    return bytes_;
  }

  /// Returns the part of `bytes()` that `compact` can free.
  std::size_t history_bytes() const {
    return bytes_ - current_bytes_;
  }

  std::int64_t revision() const override {
    return revision_;
  }

  std::int64_t compacted() const override {
    return oldest_;
  }

  errc get(std::string_view key, std::int64_t at,
           std::optional<mvcc::key_value>& found) const override;
  errc visit(const mvcc::key_range& range, std::int64_t at,
             const std::function<bool(const mvcc::key_value_view&)>& show) const override;
  /// Walks the range.
  errc count(const mvcc::key_range& range, std::int64_t at, std::int64_t& keys) const override;

private:
  struct key_version {
    mvcc::key_value_view view(std::string_view key) const {
      return {key, value, create_revision, mod_revision, version, lease};
    }

    std::string value;
    std::int64_t create_revision = 0;
    std::int64_t mod_revision = 0;
    /// 0 for a deletion.
    std::int64_t version = 0;
    lease_id lease;
  };

  /// Each list is in revision order, and never empty.
  using key_map = std::map<std::string, std::list<key_version>, std::less<>>;

  struct position {
    key_map::iterator key;
    std::list<key_version>::iterator version;
  };

  position append(mvcc::key_value kv);

  key_map keys_;
  /// The events above `oldest_`, in order.
  std::deque<position> events_;
  std::int64_t oldest_;
  std::int64_t revision_;
  std::size_t bytes_ = 0;
  std::size_t current_bytes_ = 0;
};

} // namespace troupe::clients
