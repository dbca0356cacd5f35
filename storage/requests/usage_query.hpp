#pragma once

#include "messages/proto/keys.pb.h"
#include "storage/auth/range_set.hpp"
#include "storage/engine/engine.hpp"
#include "storage/mvcc/scan_meter.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::read {

/// The figures of a troupepb::UsageEntry.
struct key_usage {
  storage::version_totals live;
  storage::version_totals history;
};

/// Tells live versions from history, in the order of `read_view::visit_all_versions`.
class version_classifier {
public:
  /// @param compacted the store's compaction revision.
  explicit version_classifier(std::int64_t compacted) : compacted_{compacted} {}

  bool is_new_key(std::string_view key) const {
    return key != previous_key_;
  }

  /// Returns the usage of the next version, in which a compacted one has bytes but no count.
  key_usage add(std::string_view key, std::int64_t at, std::optional<std::string_view> record);

private:
  std::int64_t compacted_;
  std::string previous_key_;
  std::int64_t previous_at_ = 0;
};

/// Sums keys by folder in one pass, and keeps the largest entries. It drops the smallest when it
/// has more than the request's limit, or more than `max_name_bytes` of names.
class usage_ranking {
public:
  static constexpr std::size_t max_name_bytes = std::size_t{2} << 20;

  explicit usage_ranking(const troupepb::UsageRequest& request);

  /// @pre `key` starts with the prefix, and is not below the previous one.
  void add(std::string_view key, const key_usage& usage);

  /// Sets `entries`, `more` and `total`.
  void finish(troupepb::UsageResponse& response);

private:
  struct node {
    std::size_t name_length = 0;
    bool folder = true;
    std::size_t children = 0;
    key_usage usage;
  };

  void move_to(std::string_view key);
  void close_last();
  void rank(const node& closed);

  const std::size_t depth_;
  const std::size_t limit_;
  std::string key_;
  /// The path from the prefix to `key_`. Each name is a prefix of `key_`.
  std::vector<node> open_;
  /// By negated size and name, so that the smallest is last.
  std::multimap<std::pair<std::int64_t, std::string>, node> largest_;
  std::size_t name_bytes_ = 0;
  /// The size of the largest entry that was dropped.
  std::int64_t dropped_bytes_ = 0;
};

/// Reads every stored version of the readable keys under the request's prefix. Leaves `header` and
/// `database` unset. @param view is visited again after each pause, so it should be a snapshot.
/// @param compacted the store's compaction revision.
troupepb::UsageResponse measure_usage(const storage::read_view& view, std::int64_t compacted,
                                      const auth::range_set& readable,
                                      const troupepb::UsageRequest& request,
                                      mvcc::scan_meter& meter);

troupepb::DatabaseUsage database_usage(const storage::engine_sizes& sizes,
                                       std::int64_t quota_bytes);

} // namespace troupe::read
