#include "storage/engine/rocksdb_database.hpp"

#include "storage/engine/rocksdb_options.hpp"

#include <rocksdb/write_batch.h>
#include <utility>

namespace troupe::storage {

/// An atomic flush of RocksDB 7.8 skips the families with empty memtables. If a second flush of
/// fewer families is requested before the first has run, an assertion on the flush reason fails
/// (Debian's build has assertions). So a batch that may be the first in its memtables writes a
/// marker to every family. In `data` that is a deletion of the empty key, which no client can use.
void rocksdb_database::write_locked(rocksdb::WriteBatch& changes, bool has_versions) {
  count_nothing();
  const bool needs_markers =
    std::exchange(gate->may_be_empty, gate->is_flushing) || next_write_may_flush(*write_buffers);
  if (needs_markers) {
    changes.SetSavePoint();
    if (!has_versions)
      check(changes.Delete(handle(family::data), {}, timestamp{0}.slice()), "build a write batch");
    for (std::size_t i = 0; i < family_count; ++i)
      if (static_cast<family>(i) != family::data)
        check(changes.Put(families[i], slice(marker_key), {}), "build a write batch");
  }
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  check(db->Write(options, &changes), "write to the database");
  constexpr std::uint64_t entry_overhead_bytes = 48;
  written_bytes += changes.GetDataSize() + (changes.Count() * entry_overhead_bytes);
  if (needs_markers)
    check(changes.RollbackToSavePoint(), "build a write batch");
}

} // namespace troupe::storage
