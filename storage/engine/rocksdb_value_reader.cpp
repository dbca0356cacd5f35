#include "storage/engine/rocksdb_value_reader.hpp"

#include "storage/engine/rocksdb_database.hpp"

namespace troupe::storage {

namespace {

/// A seek reads a block of each level and of each L0 file, so it must serve at least this many
/// keys.
constexpr std::size_t min_keys_per_seek = 32;

} // namespace

rocksdb_value_reader::rocksdb_value_reader(const rocksdb_database& database, bool fill_cache,
                                           std::size_t expected_keys)
    : db_(database), fill_cache_(fill_cache),
      lookups_left_(expected_keys < min_keys_per_seek ? min_keys_per_seek : 0) {}

rocksdb::Status rocksdb_value_reader::read(std::string_view key, const value_reference& reference,
                                           std::string_view& version) {
  const bool is_in_block = reference.place == value_place::block;
  if (is_in_block && lookups_left_ > 0) {
    --lookups_left_;
  } else if (is_in_block && step_to(rocksdb_database::value_key(key, reference.revision))) {
    version = text(entry_->value());
    return rocksdb::Status::OK();
  }
  rocksdb::ReadOptions options;
  // Without the cache, a scan would decompress a block again for each version in it.
  options.fill_cache = fill_cache_ || is_in_block;
  pinned_.Reset();
  auto status = db_.get_value(options, reference.place, key, reference.revision, pinned_);
  version = text(pinned_);
  return status;
}

/// Errors are left to the lookup, which reads only the block that it needs.
bool rocksdb_value_reader::step_to(const rocksdb::Slice& wanted) {
  // A few blocks of old versions and deleted keys.
  constexpr int max_steps = 32;
  if (!entry_ && db_.open_families == all_family_count) {
    rocksdb::ReadOptions options;
    options.fill_cache = fill_cache_;
    entry_.reset(db_.db->NewIterator(options, db_.handles[index(value_place::block)]));
  }
  if (!entry_)
    return false;
  if (!is_positioned_)
    entry_->Seek(wanted);
  for (int steps = 0; steps < max_steps && entry_->Valid() && entry_->key().compare(wanted) < 0;
       ++steps)
    entry_->Next();
  is_positioned_ = entry_->Valid() && entry_->key() == wanted;
  if (!is_positioned_)
    lookups_left_ = backoff_ = (2 * backoff_) + min_keys_per_seek;
  return is_positioned_;
}

} // namespace troupe::storage
