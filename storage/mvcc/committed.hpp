#pragma once

#include "storage/engine/engine.hpp"
#include "storage/mvcc/count_index.hpp"
#include "storage/mvcc/range_scan.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe::mvcc {

/// Reads of what the engine holds, for the writer and for snapshots; from any thread. `at` is at
/// most the last published revision; every read fails with errc::compacted if `at` lies below the
/// engine's floor.
class committed {
public:
  committed(const storage::engine& engine, count_index& counts, range_cache& ranges)
      : engine_(engine), view_(engine.latest()), counts_(counts), ranges_(ranges) {}

  void set_meter(scan_meter* meter) {
    meter_ = meter;
  }

  errc get(std::string_view key, std::int64_t at, std::optional<key_value>& found) const;
  /// See `snapshot::get_cached`.
  std::optional<errc> get_cached(std::string_view key, std::int64_t at, std::size_t max_bytes,
                                 std::optional<key_value>& found) const;
  errc scan(const key_range& range, std::int64_t at, scan_fields fields,
            const key_visitor& show) const;
  /// For the count index. Does not fill the engine's cache.
  errc visit_keys(const key_range& range, std::int64_t at,
                  const std::function<bool(std::string_view)>& show) const;
  errc count(const key_range& range, std::int64_t at, std::int64_t& keys) const;

private:
  errc count_unindexed(const key_range& range, std::int64_t at, std::int64_t& keys) const;
  /// Takes a later count from the index, and reverts the events since `at`. Returns nothing if they
  /// are more than the keys, or incomplete.
  std::optional<std::int64_t> count_by_events(const key_range& range, std::int64_t at) const;
  errc walk(const key_range& range, std::int64_t at, std::int64_t& keys) const;

  const storage::engine& engine_;
  const storage::read_view& view_;
  count_index& counts_;
  range_cache& ranges_;
  scan_meter* meter_ = nullptr;
};

} // namespace troupe::mvcc
