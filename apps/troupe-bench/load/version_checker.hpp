#pragma once

#include "apps/troupe-bench/transport/wire.hpp"

#include <algorithm>

namespace troupe::bench {

struct event_counts {
  std::uint64_t received = 0, lost = 0, duplicate = 0, out_of_order = 0, unexpected = 0;
};

/// Checks that one watch receives every version of each of its keys once, in revision order. It
/// needs no record of the writes, so their outcome may be unknown. A loss shows at the key's next
/// event. The keys must be created after the watch, and never be deleted.
class version_checker {
public:
  explicit version_checker(std::vector<std::string> keys)
      : keys_{std::move(keys)}, versions_(keys_.size()) {}

  void check(const watch_event& event, event_counts& counts) {
    ++counts.received;
    const auto key = std::ranges::find(keys_, event.key);
    if (key == keys_.end() || event.deleted) {
      ++counts.unexpected;
      return;
    }
    auto& version = versions_[key - keys_.begin()];
    if (event.version == version)
      ++counts.duplicate;
    else if (event.version < version || event.mod_revision < revision_)
      ++counts.out_of_order;
    else
      counts.lost += event.version - version - 1;
    version = std::max(version, event.version);
    revision_ = std::max(revision_, event.mod_revision);
  }

  const std::vector<std::string>& keys() const {
    return keys_;
  }

private:
  std::vector<std::string> keys_;
  std::vector<std::int64_t> versions_; // the highest received, for each key
  std::int64_t revision_ = 0;
};

} // namespace troupe::bench
