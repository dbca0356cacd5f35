#pragma once

#include "actors/client/recipes/range_copy.hpp"
#include "actors/client/recipes/range_pager.hpp"
#include "actors/client/transport/call_of.hpp"
#include "actors/relay/cache/cache_config.hpp"
#include "actors/relay/cache/cache_output.hpp"

#include <map>
#include <optional>
#include <utility>

namespace troupe::relays {

/// The key ranges that a relay holds in memory: loads them, applies the feed's events to them, and
/// keeps them within `cache_config::max_bytes`. Pure.
class cached_ranges {
public:
  explicit cached_ranges(const cache_config& config);

  /// Returns the copy that covers `keys`, or null. Valid until the next call. `used_at` protects it
  /// from eviction.
  const clients::range_copy* find(const mvcc::key_range& keys,
                                  time_point used_at = time_point::min());

  /// Returns the id of a running load that overlaps `keys`, if there is one.
  std::optional<std::uint64_t> load_of(const mvcc::key_range& keys) const;

  /// Returns false for a while after a load of these or fewer keys has failed.
  bool may_load(const mvcc::key_range& keys) const;

  bool has_free_load() const;

  /// Begins to load `keys` and the cached ranges that overlap them, and returns the load's id. The
  /// first page has at most `limit` keys, if that is positive.
  std::uint64_t start_load(const mvcc::key_range& keys, std::int64_t limit, cache_calls& out);

  /// Takes the next page of a load, or null if it could not be read.
  void on_page(std::uint64_t id, etcdserverpb::RangeResponse* page, time_point now,
               cache_calls& out);

  bool is_loading(std::uint64_t id) const {
    return loads_.contains(id);
  }

  /// Takes the next events, which are complete up to `through`.
  void on_events(std::vector<mvcc::event> events, std::int64_t through, time_point now);

  /// Drops all ranges and loads. Events continue after revision `through`.
  void clear(std::int64_t through);

  /// Drops old history and old ranges.
  void on_tick(time_point now);

  std::int64_t revision() const {
    return revision_;
  }

  std::size_t size() const {
    return ranges_.size();
  }

  std::size_t bytes() const {
    return bytes_;
  }

private:
  struct cached_range {
    std::size_t bytes() const;

    mvcc::key_range keys;
    std::unique_ptr<clients::range_copy> copy;
    time_point loaded_at;
    time_point last_used;
  };

  struct running_load {
    mvcc::key_range keys;
    clients::range_pager pager;
    /// `events` has all events of `keys` above this revision.
    std::int64_t started_at = 0;
    std::vector<mvcc::event> events = {};
    /// Null before the first page.
    std::unique_ptr<clients::range_copy> copy = {};
    std::int64_t loaded_keys = 0;
    std::size_t bytes = 0;
  };

  /// Disjoint, by first key.
  using range_map = std::map<std::string, cached_range, std::less<>>;
  using load_map = std::map<std::uint64_t, running_load>;

  /// Returns the first range that ends after `key`.
  range_map::const_iterator first_after(std::string_view key) const;
  mvcc::key_range with_overlapping(mvcc::key_range keys) const;
  void install(load_map::iterator load, time_point now);
  void abandon(load_map::iterator load, time_point retry_at);
  range_map::const_iterator drop(range_map::const_iterator range);
  void compact(cached_range& range, std::int64_t floor);
  void make_room(time_point now);

  std::size_t max_bytes_;
  std::shared_ptr<cache_counters> counters_;
  range_map ranges_;
  load_map loads_;
  std::uint64_t last_load_ = 0;
  /// Failed loads, and when they may be repeated. While it is full, no load begins.
  std::vector<std::pair<mvcc::key_range, time_point>> failed_;
  std::int64_t revision_ = 0;
  std::size_t bytes_ = 0;
  time_point next_sweep_ = time_point::min();
  std::int64_t revision_at_sweep_ = 0;
};

} // namespace troupe::relays
