#pragma once

#include "storage/engine/value_reference.hpp"

#include <cstddef>
#include <memory>
#include <rocksdb/db.h>
#include <string_view>

namespace troupe::storage {

struct rocksdb_database;

/// Follows the references of one read, whose keys ascend. It steps through `values` while the
/// wanted versions lie close together, which costs a third of a lookup for each. Versions never
/// change, and a migration may copy one after a snapshot was taken, so it reads without a snapshot.
class rocksdb_value_reader {
public:
  /// @param expected_keys how many keys will probably be read.
  rocksdb_value_reader(const rocksdb_database& database, bool fill_cache,
                       std::size_t expected_keys = 1);

  /// Sets `version`, which is valid until the next call. Returns NotFound if there is none.
  rocksdb::Status read(std::string_view key, const value_reference& reference,
                       std::string_view& version);

private:
  bool step_to(const rocksdb::Slice& wanted);

  const rocksdb_database& db_;
  const bool fill_cache_;
  rocksdb::PinnableSlice pinned_;
  std::unique_ptr<rocksdb::Iterator> entry_;
  bool is_positioned_ = false;
  /// Lookups before the iterator is tried next, and after its last miss.
  std::size_t lookups_left_;
  std::size_t backoff_ = 0;
};

} // namespace troupe::storage
