#pragma once

#include "storage/mvcc/pinned.hpp"
#include "storage/quota/quota_table.hpp"
#include "storage/requests/usage_query.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::quota {

/// A member measures at most this many folders of each quota with a `*`.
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
  /// The folders that were asked for, and up to `max_folders` others of each quota.
  std::map<std::string, folder_usage, std::less<>> folders = {};
  /// The prefixes of the quotas that have more folders.
  std::set<std::string> overflowing_quotas = {};
  /// The prefixes that could not be read to their end.
  std::set<std::string> unreadable_prefixes = {};
};

/// Measures the folders that start with given prefixes, in slices. For one thread at a time.
class quota_scan {
public:
  /// @pre no prefix starts with another.
  quota_scan(std::shared_ptr<const mvcc::pinned> state, const quota_table& table,
             std::vector<std::string> prefixes);

  /// Has the folder measured, however many others there are. Call it in ascending order.
  void require(const std::string& folder) {
    result_.folders.try_emplace(result_.folders.end(), folder);
  }

  /// Reads about `max_versions` versions. Returns the result after the last slice.
  std::optional<scan_result> step(std::size_t max_versions);

private:
  void add(std::string_view key, const read::key_usage& version);

  std::shared_ptr<const mvcc::pinned> state_;
  quota_table table_;
  /// The last one is being read.
  std::vector<std::string> prefixes_;
  /// Where a slice has ended within it.
  std::optional<std::string> rest_;
  read::version_classifier versions_;
  scan_result result_;
  /// The folders in the result that were not required.
  std::map<const troupepb::Quota*, std::size_t> found_counts_;
};

} // namespace troupe::quota
