#pragma once

#include "storage/engine/engine.hpp"

#include <atomic>
#include <cstdint>
#include <optional>
#include <rocksdb/write_batch.h>
#include <string>

namespace troupe::storage {

struct rocksdb_database;

/// Moves the large versions that were written before format 5 out of `data`, beside reads and
/// writes. See "Migration" in storage/format.md.
class rocksdb_migration {
public:
  /// Resumes from the stored progress. @param stored a view without values; both outlive this.
  rocksdb_migration(rocksdb_database& database, const read_view& stored);

  /// As `engine::migrate`.
  std::optional<double> step();

  /// The uncompressed size of the versions that are stored twice now. Thread-safe.
  std::uint64_t copied_bytes() const {
    return copied_bytes_;
  }

  /// From 0 to 1, which means complete. Thread-safe.
  double progress() const {
    return progress_;
  }

private:
  void check_free_space() const;
  void replace_copied();
  void save(rocksdb::WriteBatch& changes, std::optional<std::string> next, std::uint64_t copied);

  rocksdb_database& db_;
  const read_view& stored_;
  /// The key at which the scan continues. None once the migration is complete.
  std::optional<std::string> next_{std::in_place};
  std::atomic<std::uint64_t> copied_bytes_ = 0;
  std::atomic<double> progress_ = 0;
};

} // namespace troupe::storage
