#pragma once

#include "storage/engine/engine.hpp"
#include "storage/mvcc/range_cache.hpp"
#include "storage/mvcc/scan_meter.hpp"
#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::mvcc {

/// What a scan must show of each key. The other fields are unspecified.
enum class scan_fields : std::uint8_t { key, key_and_head, all };

/// One read of a range at a committed revision. It takes the keys from the `range_cache`, fetches
/// the versions that are not there from the engine, and scans and loads the gaps. It has no
/// iterator open while its meter suspends it.
class range_scan {
public:
  /// The references must outlive the scan. `show` runs without a lock, and may use the store.
  range_scan(const storage::read_view& view, range_cache& cache, std::int64_t at,
             scan_fields fields, const key_visitor& show, scan_meter* meter)
      : view_(fields == scan_fields::all ? view : view.heads()), cache_(cache), at_(at),
        fields_(fields), show_(show), meter_(meter) {}

  /// As `source::visit`. Returns errc::compacted after some keys if the engine's floor passes the
  /// revision meanwhile. @throws storage_error data_damaged if the engine lacks a cached key.
  errc run(key_range range);

private:
  errc scan_history(key_range range);
  errc show_cached();
  errc scan_and_load(key_range gap);
  errc scan_engine(key_range range, const storage::read_view::shower& take) const;
  bool show(const key_value_view& kv);
  bool is_pause_due() const;
  void pause_if_due() const;

  const storage::read_view& view_;
  range_cache& cache_;
  const std::int64_t at_;
  const scan_fields fields_;
  const key_visitor& show_;
  /// May be null.
  scan_meter* const meter_;
  range_cache::part part_;
  bool stopped_ = false;
  /// The cache memory of the keys so far. Loading ends before the scan would evict its own start.
  std::size_t key_bytes_ = 0;
  /// The same for `range_cache::history`.
  std::size_t history_key_bytes_ = 0;
};

} // namespace troupe::mvcc
