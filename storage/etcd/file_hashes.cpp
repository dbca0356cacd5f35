#include "storage/etcd/file_hashes.hpp"

#include "storage/etcd/database.hpp"
#include "storage/etcd/record_index.hpp"
#include "storage/storage_error.hpp"

namespace troupe::etcd {

file_status read_status(const std::string& path, const progress_callback& on_progress) {
  const database from{path};
  if (from.has_trailer())
    from.check_trailer(on_progress);
  const auto totals = from.check_pages(on_progress);
  const record_index index{from, INT64_MAX, on_progress};
  return {.hash = totals.hash,
          .last_record_revision = index.last_record_revision(),
          .revision = index.revision(),
          .compacted = from.compacted(),
          .live_keys = index.live_keys(),
          .records = totals.records,
          .bytes = from.pages().bytes(),
          .version = from.find(bucket::meta, storage_version_key).value_or("")};
}

kv_hash hash_kv(const std::string& path, std::optional<std::int64_t> at,
                const progress_callback& on_progress) {
  const database from{path};
  const record_index index{from, at.value_or(INT64_MAX), on_progress};
  kv_hash result{.hash = extend_crc(0, bucket::key),
                 .revision = at.value_or(index.revision()),
                 .compacted = from.compacted()};
  const auto subject = path + ": revision " + std::to_string(result.revision);
  if (result.revision < result.compacted)
    throw storage::storage_error{errc::compacted, subject + " has been compacted"};
  if (result.revision > index.revision())
    throw storage::storage_error{errc::future_revision, subject + " is a future revision"};
  progress_meter meter{on_progress, phase::scan, from.pages().bytes()};
  database::key_cursor records{from, meter};
  for (key_record record; records.next(record) && record.at.main <= result.revision;) {
    // etcd filters compacted records by the set of live ones, unless that set is empty.
    if (record.at.main <= result.compacted && index.live_records() > 0 && !index.is_live(record))
      continue;
    if (record.at.main == result.compacted && record.kind == key_record::type::deletion)
      continue;
    result.hash = extend_crc(extend_crc(result.hash, record.raw_key), record.raw_value);
  }
  meter.finish();
  return result;
}

} // namespace troupe::etcd
