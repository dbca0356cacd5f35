// A migration repeats these steps until the first finds nothing to copy:
//
// 1. Scan `data` in slices, and copy each large version to `blobs` or `values`. The position is
//    written in the same batch, so a crash loses only what was not flushed.
// 2. Flush, and rewrite `data` with a filter that replaces each copied version by its reference.
//
// Reads are right at every moment, because a record of `data` is either a whole version or a
// reference to a durable copy.

#include "storage/engine/rocksdb_migration.hpp"

#include "messages/varint.hpp"
#include "storage/engine/rocksdb_blobs.hpp"
#include "storage/engine/rocksdb_compactor.hpp"
#include "storage/engine/rocksdb_database.hpp"
#include "storage/engine/rocksdb_options.hpp"

#include <algorithm>
#include <mutex>
#include <rocksdb/write_batch.h>
#include <utility>

namespace troupe::storage {

rocksdb_migration::rocksdb_migration(rocksdb_database& database, const read_view& stored)
    : db_(database), stored_(stored) {
  std::string saved;
  if (!stored.get(family::meta, migration_key, saved))
    return;
  std::string_view rest = saved;
  std::uint64_t copied = 0;
  next_ = take_varint(rest, copied) ? std::optional{std::string{rest}} : std::nullopt;
  copied_bytes_ = copied;
  progress_ = next_ ? 0 : 1;
}

std::optional<double> rocksdb_migration::step() {
  constexpr std::size_t slice_work = std::size_t{4} << 20;
  constexpr std::size_t work_per_version = 512;
  if (!next_ || !db_.separates_values)
    return std::nullopt;
  if (db_.cancel_compactions)
    return progress_;
  rocksdb::WriteBatch changes;
  std::uint64_t copied = copied_bytes_;
  std::optional<std::string> rest;
  std::size_t work = 0;
  std::string previous_key;
  std::int64_t previous_at = 0;
  const auto copy = [&](std::string_view key, std::int64_t at,
                        std::optional<std::string_view> version) {
    if (work >= slice_work && key != previous_key) {
      rest = key;
      return false;
    }
    const bool is_hidden = key == previous_key && previous_at <= db_.floor;
    previous_key = key;
    previous_at = at;
    work += work_per_version + version.value_or("").size();
    const auto place = version && !is_hidden ? place_of(*version) : value_place::data;
    if (place == value_place::data)
      return true;
    if (copied == copied_bytes_)
      check_free_space();
    db_.put_value(changes, place, key, static_cast<std::uint64_t>(at), *version);
    copied += version->size();
    // One key can have gigabytes of history. After a crash, it is copied again.
    if (changes.GetDataSize() >= 2 * slice_work)
      save(changes, previous_key, copied);
    return true;
  };
  stored_.visit_all_versions(std::string{*next_}, std::nullopt, /*fill_cache=*/false, copy);
  if (rest || copied == 0) {
    save(changes, std::move(rest), copied);
  } else {
    save(changes, previous_key + '\0', copied);
    replace_copied();
    if (!db_.cancel_compactions)
      save(changes, "", 0);
  }
  if (!next_) {
    progress_ = 1;
    return std::nullopt;
  }
  // The rewrite and the last scan count as the last tenth.
  const auto scanned = next_->empty() ? 1 : db_.share_of(db_.handle(family::data), {}, *next_);
  return progress_ = std::max(progress_.load(), 0.9 * scanned);
}

/// Old files are freed only at the end, and random values do not shrink. So there must be room for
/// a copy of all that is left, and for the rewrite of the tables.
void rocksdb_migration::check_free_space() const {
  constexpr std::uint64_t reserve_bytes = std::uint64_t{128} << 20;
  auto* data = db_.handle(family::data);
  const auto old = blob_listing::of(db_, data);
  const auto left = static_cast<std::uint64_t>(static_cast<double>(old.bytes - old.garbage_bytes)
                                               * (1 - db_.share_of(data, {}, *next_)));
  std::error_code unknown;
  const auto disk = std::filesystem::space(db_.directory, unknown);
  const auto needed =
    left + old.table_bytes + std::min<std::uint64_t>(reserve_bytes, disk.capacity / 4);
  if (disk.available < needed)
    throw storage_error{errc::disk_full, "it needs " + std::to_string(needed) + " free bytes in "
                                           + db_.directory.string()};
}

void rocksdb_migration::replace_copied() {
  db_.is_replacing_copied = true;
  rocksdb_compactor compactor{db_};
  compactor.flush();
  compactor.rewrite_all(db_.handle(family::data));
  db_.is_replacing_copied = false;
}

void rocksdb_migration::save(rocksdb::WriteBatch& changes, std::optional<std::string> next,
                             std::uint64_t copied) {
  std::string record;
  if (next) {
    append_varint(copied, record);
    record += *next;
  }
  check(changes.Put(db_.handle(family::meta), slice(migration_key), record), "build a write batch");
  const std::scoped_lock writing{db_.gate->writing};
  db_.write_locked(changes, false);
  changes.Clear();
  next_ = std::move(next);
  copied_bytes_ = copied;
}

} // namespace troupe::storage
