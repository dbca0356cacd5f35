#include "storage/engine/rocksdb_value_filters.hpp"

#include "storage/engine/rocksdb_database.hpp"

#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <string>

namespace troupe::storage {

namespace {

using rocksdb::Slice;

/// Splits off the last 8 bytes of a key, which are a revision or a timestamp.
template <boost::endian::order Order>
std::uint64_t take_suffix(Slice& key) {
  key.remove_suffix(sizeof(std::uint64_t));
  return boost::endian::endian_load<std::uint64_t, sizeof(std::uint64_t), Order>(
    reinterpret_cast<const unsigned char*>(key.data()) + key.size());
}

class obsolete_value_filter final : public rocksdb::CompactionFilter {
public:
  explicit obsolete_value_filter(const rocksdb_database& database) : db_(database) {}

  static bool is_wanted(const rocksdb_database& database, const Context& context) {
    const auto* rewritten = database.rewritten_family.load();
    return context.is_manual_compaction
           || (rewritten != nullptr && rewritten->GetID() == context.column_family_id);
  }

  const char* Name() const override {
    return "troupe.obsolete_values";
  }

  Decision FilterBlobByKey(int /*level*/, const Slice& key, std::string* /*new_value*/,
                           std::string* /*skip_until*/) const override {
    return is_obsolete(key) ? Decision::kRemove : Decision::kKeep;
  }

  bool Filter(int /*level*/, const Slice& key, const Slice& /*value*/, std::string* /*new_value*/,
              bool* /*value_changed*/) const override {
    return is_obsolete(key);
  }

private:
  bool is_obsolete(Slice key) const {
    if (text(key) == marker_key)
      return false;
    const auto revision = take_suffix<boost::endian::order::big>(key);
    if (key != key_) {
      key_ = text(key);
      oldest_needed_ = find_oldest_needed();
    }
    return revision < oldest_needed_;
  }

  /// The revision of the key's version at the floor; without one, the revision after the floor.
  /// After a failed read it is 0, which keeps all versions.
  std::uint64_t find_oldest_needed() const {
    const std::int64_t floor = db_.floor;
    const auto stamp = db_.seen_from(floor);
    const auto at = stamp.slice();
    rocksdb::ReadOptions options;
    options.timestamp = &at;
    rocksdb::PinnableSlice unused;
    std::string written_at;
    const auto status = db_.db->Get(options, db_.handle(family::data), key_, &unused, &written_at);
    if (status.IsNotFound())
      return static_cast<std::uint64_t>(floor) + 1;
    Slice written{written_at};
    return status.ok() ? take_suffix<boost::endian::order::little>(written) / db_.per_revision : 0;
  }

  const rocksdb_database& db_;
  // The versions of a key are neighbours, and share one lookup. One thread uses the filter.
  mutable std::string key_;
  mutable std::uint64_t oldest_needed_ = 0;
};

class copied_value_filter final : public rocksdb::CompactionFilter {
public:
  explicit copied_value_filter(const rocksdb_database& database) : db_(database) {}

  static bool is_wanted(const rocksdb_database& database, const Context& /*context*/) {
    return database.is_replacing_copied;
  }

  const char* Name() const override {
    return "troupe.copied_values";
  }

  Decision FilterBlobByKey(int /*level*/, const Slice& key, std::string* new_value,
                           std::string* /*skip_until*/) const override {
    return refer(key, value_place::block, *new_value) || refer(key, value_place::blob, *new_value)
             ? Decision::kChangeValue
             : Decision::kKeep;
  }

  bool Filter(int /*level*/, const Slice& key, const Slice& value, std::string* new_value,
              bool* value_changed) const override {
    const auto place = place_of(text(value));
    *value_changed = place != value_place::data && refer(key, place, *new_value);
    return false;
  }

private:
  /// Returns false unless a durable copy is readable in `place`.
  bool refer(Slice key, value_place place, std::string& reference) const {
    const auto revision = take_suffix<boost::endian::order::little>(key) / db_.per_revision;
    rocksdb::ReadOptions options;
    options.read_tier = rocksdb::kPersistedTier;
    rocksdb::PinnableSlice copy;
    if (!db_.get_value(options, place, text(key), revision, copy).ok())
      return false;
    value_reference::to(text(copy), place, revision).encode(reference);
    return true;
  }

  const rocksdb_database& db_;
};

template <class Filter>
class filter_factory final : public rocksdb::CompactionFilterFactory {
public:
  explicit filter_factory(const rocksdb_database& database) : db_(database) {}

  const char* Name() const override {
    return "troupe.values";
  }

  std::unique_ptr<rocksdb::CompactionFilter>
  CreateCompactionFilter(const rocksdb::CompactionFilter::Context& context) override {
    return Filter::is_wanted(db_, context) ? std::make_unique<Filter>(db_) : nullptr;
  }

private:
  const rocksdb_database& db_;
};

} // namespace

std::shared_ptr<rocksdb::CompactionFilterFactory>
make_obsolete_value_filter(const rocksdb_database& database) {
  return std::make_shared<filter_factory<obsolete_value_filter>>(database);
}

std::shared_ptr<rocksdb::CompactionFilterFactory>
make_copied_value_filter(const rocksdb_database& database) {
  return std::make_shared<filter_factory<copied_value_filter>>(database);
}

} // namespace troupe::storage
