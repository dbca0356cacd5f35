#pragma once

#include "storage/engine/engine.hpp"
#include "storage/mvcc/count_index.hpp"
#include "storage/mvcc/event.hpp"
#include "storage/mvcc/record.hpp"

#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace troupe::mvcc {

/// In `meta`. It sorts first, so that no other record shares its large block.
inline constexpr std::string_view summary_key = "_summary";

/// In a restored store, the record of `meta` with the `record::Recovery` that its member proposes.
inline constexpr std::string_view recovery_key = "_recovery";

/// Whether a record differs between healthy members, and so is part of no hash and of no backup.
inline bool is_member_local(storage::family where, std::string_view key) {
  return where == storage::family::meta
         && (key == summary_key || key == recovery_key || key == storage::timestamps_key
             || key == storage::migration_key);
}

/// Saves the count index and the amount of obsolete versions from time to time, so that a start
/// need not scan `data` for them. See "Summary" in storage/format.md. Thread-safe.
class store_summary {
public:
  /// Restores `counts` if the engine has a usable summary. Both outlive this object.
  store_summary(storage::engine& engine, count_index& counts, const store_state& opened);

  /// The obsolete versions that earlier processes left; none if only a scan can tell.
  std::optional<storage::version_totals> obsolete_at_open() const {
    return obsolete_at_open_;
  }

  /// Takes the result of that scan.
  void on_measured(const storage::version_totals& obsolete);

  void on_reclaimed(const storage::version_totals& removed);

  /// Writes a summary if one is due. For the engine's writer, once `counts` has the batch.
  void on_commit(const store_state& state, std::span<const event> events,
                 const storage::version_totals& obsoleted);

private:
  void load(const store_state& opened);
  std::string encode(std::int64_t revision) const;

  storage::engine& engine_;
  count_index& counts_;
  std::optional<storage::version_totals> obsolete_at_open_;

  std::mutex mutex_;
  storage::version_totals obsolete_;
  /// Whether `obsolete_` includes what earlier processes left.
  bool measured_ = false;
  /// Of the stored summary; 0 if there is none.
  std::int64_t saved_revision_ = 0;
  std::uint64_t saved_bytes_ = 0;
  /// The weighted size of the changes since then.
  std::uint64_t changed_bytes_ = 0;
  bool outdated_ = false;
};

} // namespace troupe::mvcc
