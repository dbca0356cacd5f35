#include "storage/engine/rocksdb_database.hpp"

#include "storage/engine/rocksdb_options.hpp"

#include <algorithm>
#include <boost/endian/buffers.hpp>
#include <rocksdb/write_batch.h>
#include <utility>

namespace troupe::storage {

rocksdb::Slice rocksdb_database::value_key(std::string_view key, std::uint64_t revision) {
  static thread_local std::string buffer;
  const boost::endian::big_uint64_buf_t suffix{revision};
  return buffer.assign(key).append(reinterpret_cast<const char*>(suffix.data()), sizeof suffix);
}

std::vector<rocksdb::ColumnFamilyHandle*> rocksdb_database::version_families() const {
  std::vector result{handle(family::data)};
  result.append_range(families().subspan(family_count));
  return result;
}

void rocksdb_database::put_value(rocksdb::WriteBatch& changes, value_place place,
                                 std::string_view key, std::uint64_t revision,
                                 std::string_view version) {
  if (open_families < all_family_count) {
    // A flush that has listed the families would make references durable without their versions.
    const std::scoped_lock no_flush{gate->flushing};
    const std::scoped_lock no_batch{gate->writing};
    for (; open_families < all_family_count; ++open_families) {
      const auto& [family_name, options] = value_families[open_families - family_count];
      check(db->CreateColumnFamily(options, family_name, &handles[open_families]),
            "create a column family in " + directory.string());
      gate->may_be_empty = true;
    }
  }
  check(changes.Put(handles[index(place)], value_key(key, revision), slice(version)),
        "build a write batch");
}

rocksdb::Status rocksdb_database::get_value(const rocksdb::ReadOptions& options, value_place place,
                                            std::string_view key, std::uint64_t revision,
                                            rocksdb::PinnableSlice& version) const {
  return index(place) < open_families
           ? db->Get(options, handles[index(place)], value_key(key, revision), &version)
           : rocksdb::Status::NotFound();
}

double rocksdb_database::share_of(rocksdb::ColumnFamilyHandle* family, std::string_view begin,
                                  std::string_view end) const {
  const rocksdb::Range range{slice(begin), slice(end)};
  std::uint64_t part = 0;
  std::uint64_t all = 0;
  check(db->GetApproximateSizes(family, &range, 1, &part), "estimate the size of a range");
  db->GetIntProperty(family, rocksdb::DB::Properties::kLiveSstFilesSize, &all);
  return static_cast<double>(part) / static_cast<double>(std::max({all, part, std::uint64_t{1}}));
}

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
    for (auto* each : families())
      if (each != handle(family::data))
        check(changes.Put(each, slice(marker_key), {}), "build a write batch");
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
