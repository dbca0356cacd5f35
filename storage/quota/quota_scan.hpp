#pragma once

#include "storage/mvcc/pinned.hpp"
#include "storage/quota/quota_table.hpp"
#include "storage/requests/usage_query.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::quota {

/// A member measures at most this many folders of quotas with a `*`.
inline constexpr std::size_t max_folders = 100'000;

/// As `troupectl du` counts it.
struct folder_usage {
  folder_usage& operator+=(const folder_usage& other) {
    keys += other.keys;
    bytes += other.bytes;
    history_bytes += other.history_bytes;
    return *this;
  }

  std::int64_t keys = 0;
  /// Includes `history_bytes`.
  std::int64_t bytes = 0;
  std::int64_t history_bytes = 0;
};

struct scan_result {
  /// The compaction revision of the state that was read.
  std::int64_t floor = 0;
  std::map<std::string, folder_usage, std::less<>> folders = {};
  bool has_too_many_folders = false;
};

/// Measures the folders that start with given prefixes, in slices. For one thread at a time.
class quota_scan {
public:
  /// @pre no prefix starts with another.
  quota_scan(std::shared_ptr<const mvcc::pinned> state, std::shared_ptr<const quota_table> table,
             std::vector<std::string> prefixes);

  /// Reads about `max_versions` versions. Returns the result after the last slice.
  std::optional<scan_result> step(std::size_t max_versions);

private:
  void add(std::string_view key, const read::key_usage& version);

  std::shared_ptr<const mvcc::pinned> state_;
  std::shared_ptr<const quota_table> table_;
  /// The last one is being read.
  std::vector<std::string> prefixes_;
  /// Where a slice has ended within it.
  std::optional<std::string> rest_;
  read::version_classifier versions_;
  scan_result result_;
};

} // namespace troupe::quota
