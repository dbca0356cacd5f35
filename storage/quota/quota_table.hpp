#pragma once

#include "messages/proto/keys.pb.h"

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::quota {

/// These limits decide what a log entry does, so they are part of feature level 8.
inline constexpr std::size_t max_quotas = 10'000;
/// For a quota's prefix. A `*` matches no folder that would exceed it.
inline constexpr std::size_t max_folder_bytes = 1024;

/// Returns why the quota cannot be set, or an empty text.
std::string problem_of(const troupepb::Quota& quota);

/// Returns the part of a quota's prefix before its `*`.
inline std::string head_of(const std::string& prefix) {
  return prefix.substr(0, prefix.find('*'));
}

/// Returns the byte and the key limit. Both are 0 for no quota.
inline std::pair<std::int64_t, std::int64_t> limits_of(const troupepb::Quota* quota) {
  return quota != nullptr ? std::pair{quota->max_bytes(), quota->max_keys()}
                          : std::pair<std::int64_t, std::int64_t>{};
}

/// Finds the quotas that apply to a key. A *folder* is a quota's prefix, with a name for its `*`.
/// If several quotas give the same folder, the one with the longest head applies.
class quota_table {
public:
  using quota_map = std::map<std::string, troupepb::Quota, std::less<>>;

  struct match {
    /// The start of the key.
    std::string_view folder;
    const troupepb::Quota* quota;
  };

  quota_table() = default;
  explicit quota_table(const google::protobuf::RepeatedPtrField<troupepb::Quota>& quotas);

  quota_table(const quota_table&) = delete;
  quota_table(quota_table&&) = default;
  quota_table& operator=(const quota_table&) = delete;
  quota_table& operator=(quota_table&&) = default;
  ~quota_table() = default;

  /// Adds or replaces a quota, or removes it if it has no limit. Pointers to others stay valid.
  void set(const troupepb::Quota& quota);

  /// Returns a table with the quotas that can apply to keys with one of the prefixes.
  quota_table part_for(const std::vector<std::string>& prefixes) const;

  const quota_map& quotas() const {
    return quotas_;
  }

  boost::container::small_vector<match, 4> folders_of(std::string_view key) const;

  /// Returns null if no quota gives that folder.
  const troupepb::Quota* quota_of(std::string_view folder) const;

private:
  struct head {
    /// In the order of their prefixes. Never empty.
    std::vector<const troupepb::Quota*> quotas;
    /// The longest other head that this one starts with.
    const std::pair<const std::string, head>* outer = nullptr;
  };

  /// Returns the longest head that `key` starts with, or null.
  const std::pair<const std::string, head>* longest_head(std::string_view key) const;

  quota_map quotas_;
  std::map<std::string, head, std::less<>> heads_;
};

} // namespace troupe::quota
