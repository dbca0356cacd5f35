#pragma once

#include <memory>
#include <rocksdb/compaction_filter.h>

namespace troupe::storage {

struct rocksdb_database;

/// For `blobs` and `values`: manual compactions drop the versions that the floor hides. Each key
/// costs a lookup in `data`, so automatic compactions do that only in the `rewritten_family`.
std::shared_ptr<rocksdb::CompactionFilterFactory>
make_obsolete_value_filter(const rocksdb_database& database);

/// For `data`, while `is_replacing_copied` is set: compactions replace each version that has a copy
/// in `blobs` or `values` by a reference to it. A write could not, because a key's timestamps must
/// rise with its sequence numbers.
std::shared_ptr<rocksdb::CompactionFilterFactory>
make_copied_value_filter(const rocksdb_database& database);

} // namespace troupe::storage
