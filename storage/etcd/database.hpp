#pragma once

#include "storage/etcd/bbolt_reader.hpp"
#include "storage/etcd/progress.hpp"
#include "storage/etcd/schema.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::etcd {

/// A record of the bucket `key`. The views are valid until its cursor moves.
struct key_record {
  /// `marker`: the empty record with which etcd's restore raises the revision. It has no key.
  enum class type : std::uint8_t { put, deletion, marker };

  type kind = type::put;
  /// The position in the bucket, from 0.
  std::uint64_t ordinal = 0;
  revision at;
  /// For a deletion only the key is meaningful.
  mvcc::key_value_view kv;
  std::string_view raw_key;
  std::string_view raw_value;
};

/// An etcd snapshot or member database, opened read-only. Throws storage_error: data_foreign,
/// data_damaged, data_newer or io_error.
class database {
public:
  /// Decodes and validates the records of the bucket `key`, in revision order.
  class key_cursor {
  public:
    /// @param meter receives the number of bytes read. Both arguments outlive the cursor.
    key_cursor(const database& from, progress_meter& meter);

    /// @returns false at the end.
    bool next(key_record& out);

  private:
    const input_file& file_;
    progress_meter& meter_;
    bbolt_reader::cursor records_;
    std::uint64_t ordinal_ = 0;
    revision last_;
  };

  explicit database(const std::string& path);

  const bbolt_reader& pages() const {
    return pages_;
  }

  const input_file& file() const {
    return pages_.file();
  }

  /// The compaction revision, even if that compaction did not finish; -1 if there is none.
  std::int64_t compacted() const {
    return compacted_;
  }

  /// Looks up a record by scanning its bucket, which should be small.
  std::optional<std::string> find(std::string_view bucket, std::string_view key) const;

  /// The same for a record that holds a number; 0 if it is absent.
  std::uint64_t find_number(std::string_view bucket, std::string_view key) const;

  /// Returns the number of members that the database lists, learners included.
  std::uint64_t count_members() const;

  /// Returns whether a SHA-256 follows the database, as it does in a snapshot.
  bool has_trailer() const;

  /// Throws data_damaged if the SHA-256 is missing or wrong.
  void check_trailer(const progress_callback& on_progress = {}) const;

  struct totals {
    /// CRC-32C of all bucket names and records.
    std::uint32_t hash = 0;
    std::uint64_t records = 0;
  };

  /// Checks every page of every bucket.
  totals check_pages(const progress_callback& on_progress = {}) const;

private:
  const bbolt_reader pages_;
  std::int64_t compacted_ = -1;
};

/// Continues a CRC-32C.
std::uint32_t extend_crc(std::uint32_t crc, std::string_view bytes);

} // namespace troupe::etcd
