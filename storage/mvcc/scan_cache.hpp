#pragma once

#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace troupe::mvcc {

struct scan_cache_limits {
  /// So many scans bypass the cache, so that ordinary requests copy nothing.
  std::size_t uncached_scans = 4;
  /// A cache of this size takes no more keys, and is emptied before the next scan.
  std::size_t bytes = std::size_t{32} << 20;
  /// A key with a larger value is left out and read again, so that it does not fill the cache.
  std::size_t value_bytes = 4096;
};

/// Caches the live keys of scanned ranges by revision, so that overlapping scans step over the
/// engine's tombstones and old versions only once. A limit could not bound that work, because
/// members remove those at different times; a cache changes no result. Not thread-safe.
class scan_cache {
public:
  using visitor = std::function<bool(const key_value_view&)>;
  using scanner = std::function<errc(const key_range&, const visitor&)>;

  explicit scan_cache(scan_cache_limits limits = {}) : limits_(limits) {}

  /// As `source::visit`, but an error may follow some keys. `show` must not use this cache.
  /// @param scan reads the parts that are not cached. The keys at revision `at` must never change.
  errc visit(const key_range& range, std::int64_t at, const visitor& show, const scanner& scan);

private:
  struct revision_keys {
    /// The end of each scanned range, by its beginning. They neither overlap nor touch.
    std::map<std::string, std::optional<std::string>> ranges;
    /// All live keys in `ranges`. `key_value::key` is unused.
    std::map<std::string, key_value> live;

    void replay(const key_range& part, const visitor& show) const;
    void add_range(key_range part);
  };

  /// Scans `part`, which overlaps no range of `cached`, and caches as much as was shown and fits.
  errc fill(revision_keys& cached, const key_range& part, const visitor& show, const scanner& scan);

  scan_cache_limits limits_;
  std::size_t scans_ = 0;
  std::size_t bytes_ = 0;
  std::map<std::int64_t, revision_keys> revisions_;
};

} // namespace troupe::mvcc
