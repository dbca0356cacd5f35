#pragma once

#include "storage/engine/engine.hpp"
#include "storage/mvcc/count_index.hpp"
#include "storage/mvcc/scan_cache.hpp"
#include "storage/mvcc/source.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe::mvcc {

/// Reads of what the engine holds, for the writer and for snapshots; from any thread. `at` is at
/// most the last published revision; every read fails with errc::compacted if `at` lies below the
/// engine's floor.
class committed {
public:
  committed(const storage::read_view& view, const count_index& counts)
      : view_(view), counts_(counts) {}

  /// Gives this object a new, empty `scan_cache`. From then on it is for one thread at a time.
  void reset_scan_cache() {
    scans_.emplace();
  }

  errc get(std::string_view key, std::int64_t at, std::optional<key_value>& found) const;
  /// See `snapshot::get_cached`.
  std::optional<errc> get_cached(std::string_view key, std::int64_t at, std::size_t max_bytes,
                                 std::optional<key_value>& found) const;
  errc visit(const key_range& range, std::int64_t at,
             const std::function<bool(const key_value_view&)>& show) const;
  /// For the count index. Does not fill the engine's cache, because it also reads the values.
  errc visit_keys(const key_range& range, std::int64_t at,
                  const std::function<bool(std::string_view)>& show) const;
  errc count(const key_range& range, std::int64_t at, std::int64_t& keys) const;

private:
  errc scan(const key_range& range, std::int64_t at, const scan_cache::visitor& show) const;
  errc walk(const key_range& range, std::int64_t at, std::int64_t& keys) const;

  const storage::read_view& view_;
  const count_index& counts_;
  mutable std::optional<scan_cache> scans_;
};

} // namespace troupe::mvcc
