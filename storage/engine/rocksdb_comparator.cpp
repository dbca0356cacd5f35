#include "storage/engine/rocksdb_comparator.hpp"

#include <algorithm>
#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <rocksdb/slice.h>
#include <rocksdb/version.h>
#include <string>

namespace troupe::storage {

#if ROCKSDB_MAJOR < 9 || (ROCKSDB_MAJOR == 9 && ROCKSDB_MINOR < 3)

namespace {

/// The same order and name as RocksDB's own, which fails an assertion on an empty key. CompactFiles
/// compares one if other compactions have removed all its files since the caller listed them.
class timestamp_comparator final : public rocksdb::Comparator {
public:
  timestamp_comparator() : Comparator(timestamp_bytes) {}

  using Comparator::CompareWithoutTimestamp;

  const char* Name() const override {
    return "leveldb.BytewiseComparator.u64ts";
  }

  int Compare(const rocksdb::Slice& a, const rocksdb::Slice& b) const override {
    const auto order = key_of(a).compare(key_of(b));
    return order != 0 ? order : CompareTimestamp(b, a);
  }

  int CompareWithoutTimestamp(const rocksdb::Slice& a, bool a_has_timestamp,
                              const rocksdb::Slice& b, bool b_has_timestamp) const override {
    return (a_has_timestamp ? key_of(a) : a).compare(b_has_timestamp ? key_of(b) : b);
  }

  int CompareTimestamp(const rocksdb::Slice& a, const rocksdb::Slice& b) const override {
    const auto left = timestamp_of(a);
    const auto right = timestamp_of(b);
    return left < right ? -1 : static_cast<int>(left > right);
  }

  void FindShortestSeparator(std::string*, const rocksdb::Slice&) const override {}

  void FindShortSuccessor(std::string*) const override {}

private:
  static constexpr std::size_t timestamp_bytes = 8;

  static rocksdb::Slice key_of(const rocksdb::Slice& key) {
    return {key.data(), key.size() - std::min(key.size(), timestamp_bytes)};
  }

  static std::uint64_t timestamp_of(const rocksdb::Slice& key) {
    if (key.size() < timestamp_bytes)
      return 0;
    const auto* end = reinterpret_cast<const unsigned char*>(key.data()) + key.size();
    return boost::endian::load_little_u64(end - timestamp_bytes);
  }
};

} // namespace

const rocksdb::Comparator* versioned_comparator() {
  // Never destroyed, because RocksDB's threads can outlive static objects.
  static const auto* const comparator = new timestamp_comparator;
  return comparator;
}

#else

const rocksdb::Comparator* versioned_comparator() {
  return rocksdb::BytewiseComparatorWithU64Ts();
}

#endif

} // namespace troupe::storage
