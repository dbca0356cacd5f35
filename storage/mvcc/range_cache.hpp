#pragma once

#include "storage/mvcc/cached_key.hpp"
#include "storage/mvcc/event.hpp"
#include "storage/mvcc/key_range.hpp"

#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::mvcc {

/// Caches the live keys of recently read ranges, so that reads skip the engine's old versions and
/// tombstones. Readers load it and the writer keeps it current. Thread-safe; it does no I/O.
///
/// A page holds the newest version of every live key in one interval, and the values of keys that
/// are read repeatedly. The keys at an older revision are those created by then, plus those deleted
/// since, which a log of recent deletions supplies.
///
/// Every revision `at` must be one whose events `apply` has completed.
class range_cache {
public:
  /// The start of a range: all of it that is in one page, or in one gap between pages.
  struct part {
    std::optional<std::string> end;
    enum : std::uint8_t {
      cached,
      /// The caller scans the engine, and may `load` the result.
      missing,
      /// The revision is too old for the cache. The caller uses `history`.
      too_old
    } state = cached;
    /// If cached: the keys that exist at the revision, ascending. Where the mod revision is above
    /// it, only the key is valid.
    std::vector<cached_key> keys;
    /// If cached: `record_fetch` wants the values that are smaller than this.
    std::size_t wanted_value_bytes = 0;
    /// If cached: the page is read often enough for its values to stay in the engine's cache.
    bool fill_engine_cache = false;
    /// If missing: a load of fewer keys is not worth replaying the changes since the revision.
    std::size_t min_load_keys = 0;
  };

  /// @param page_keys the most keys in a page, at least 1. @param revision the store's.
  range_cache(std::size_t budget_bytes, std::size_t page_keys, std::int64_t revision);

  /// Applies a committed batch, before its revisions are published.
  /// @param create_revisions of the deleted keys, in the order of their events.
  void apply(std::span<const event> events, std::span<const std::int64_t> create_revisions);

  /// Overwrites `first`, whose memory it reuses. @pre `range` is not empty.
  void find(const key_range& range, std::int64_t at, part& first);

  /// Offers all keys of `range` at revision `at`, ascending and without values.
  void load(key_range range, std::int64_t at, std::vector<cached_key> keys);

  /// Records that `fetched` values of the page with `key` were read from the engine, and caches
  /// those of `wanted` that are still current.
  void record_fetch(std::string_view key, storage::version_totals fetched,
                    std::vector<cached_key> wanted);

  /// Returns a small cache for the one revision `at`, which is too old for this one. It takes half
  /// of the values' budget until it falls out of use. A call with another revision replaces it, but
  /// gets a cache that keeps nothing while a reader holds the earlier one.
  std::shared_ptr<range_cache> history(std::int64_t at);

  /// The memory that keys can always take. Values and the logs may take the rest of the budget.
  std::size_t key_budget_bytes() const {
    return budget_bytes_ / 8 * 5;
  }

  /// The estimated memory in use; at most the budget.
  std::size_t memory_bytes() const;

private:
  using hook =
    boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

  struct page {
    key_range range;
    std::vector<cached_key> keys;
    /// One byte of the hash of each key, in the same order.
    std::string tags;
    /// No key of `range` was deleted after this revision.
    std::int64_t last_deletion = 0;
    /// Values recently read from the engine, and `fetched_bytes_` after the last of them.
    std::uint64_t fetches = 0;
    std::uint64_t last_fetch = 0;
    /// The memory charged for the page itself, without its keys.
    std::size_t overhead_bytes = 0;
    hook in_pages;
    hook in_values;

    /// Searches `tags`, which takes far fewer CPU cache misses than a binary search of `keys`.
    cached_key* find(std::string_view key);
  };

  /// Pages, the least recently read first.
  template <hook page::* Hook>
  using lru_list = boost::intrusive::list<page, boost::intrusive::member_hook<page, hook, Hook>,
                                          boost::intrusive::constant_time_size<false>>;
  using page_map = std::map<std::string, page, std::less<>>;

  /// Recent changes without their values, in order. When it is full, the oldest are dropped.
  struct change_log {
    std::size_t max_bytes;
    /// The log is complete after this revision.
    std::int64_t horizon;
    std::size_t bytes = 0;
    std::deque<cached_key> changes;

    void append(cached_key change);
    auto after(std::int64_t at) const;
  };

  page_map::iterator page_with(std::string_view key);
  void read_page(page& from, const key_range& range, std::int64_t at, part& into);
  void apply_change(const cached_key& change, const key_value* with_value);
  void replace(cached_key& old, cached_key by);
  void charge(const cached_key& key);
  void release(const cached_key& key);
  void update_overhead(page& changed);
  page& add_page(key_range range, std::span<cached_key> keys, std::int64_t last_deletion);
  void remove_page(page_map::iterator removed);
  void split(page& full);
  void merge_around(page_map::iterator middle);
  void merge_with_next(page_map::iterator first);
  void evict();

  const std::size_t budget_bytes_;
  /// Under memory pressure, values and `history_` shrink to this size before any page is evicted.
  const std::size_t value_budget_bytes_;
  const std::size_t max_value_bytes_;
  const std::size_t page_keys_;

  mutable std::mutex mutex_;
  /// False until the first `find`: a store without range reads keeps no logs.
  bool used_ = false;
  /// By the start of their ranges, which do not overlap.
  page_map pages_;
  lru_list<&page::in_pages> page_order_;
  /// Includes every page that has a value.
  lru_list<&page::in_values> value_order_;
  /// Puts and deletions, to bring a loaded range up to date.
  change_log recent_;
  change_log deletions_;
  /// The memory of all pages, and the part of it that values take.
  std::size_t page_bytes_ = 0;
  std::size_t value_bytes_ = 0;
  /// The sum over all `record_fetch` calls: the clock that measures a page's reuse distance.
  std::uint64_t fetched_bytes_ = 0;
  /// May be null. It never gets an `apply`, because the past does not change.
  std::shared_ptr<range_cache> history_;
  std::int64_t history_revision_ = 0;
  std::size_t batches_since_history_use_ = 0;
};

} // namespace troupe::mvcc
