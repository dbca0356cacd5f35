#pragma once

#include "storage/etcd/database.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::etcd {

/// Relates each record of the bucket `key` to the other records of the same user key, which the
/// file does not do because it is ordered by revision. Keeps three bits per record.
///
/// It is built by sorting 128-bit hashes of the keys. If these exceed the memory limit, the file is
/// read several times, for one range of hashes each.
class record_index {
public:
  static constexpr std::size_t default_memory_bytes = std::size_t{256} << 20;

  /// Indexes the records up to revision `through`; only those may be passed to the other methods.
  record_index(const database& from, std::int64_t through, const progress_callback& on_progress,
               std::size_t memory_bytes = default_memory_bytes);

  /// The record is the newest of its key, and not a deletion.
  bool is_live(const key_record& record) const {
    return live_[record.ordinal];
  }

  /// The key existed just before the record, as far as the file shows.
  bool follows_put(const key_record& record) const {
    return follows_put_[record.ordinal];
  }

  /// A later record of the key is at or below the compaction revision.
  bool is_obsolete(const key_record& record) const {
    return obsolete_[record.ordinal];
  }

  /// The number of live records, including a marker.
  std::uint64_t live_records() const {
    return live_records_;
  }

  /// The number of live puts.
  std::uint64_t live_keys() const {
    return live_records_ - (has_marker_ ? 1 : 0);
  }

  /// The revision of the file's last record, whatever `through` is; 0 if there is none.
  std::int64_t last_record_revision() const {
    return last_record_revision_;
  }

  /// The revision of the store.
  std::int64_t revision() const {
    return revision_;
  }

private:
  struct entry;

  void merge(std::vector<entry>& entries);

  std::vector<bool> live_;
  std::vector<bool> follows_put_;
  std::vector<bool> obsolete_;
  std::uint64_t live_records_ = 0;
  bool has_marker_ = false;
  std::int64_t last_record_revision_ = 0;
  std::int64_t revision_ = 1;
};

} // namespace troupe::etcd
