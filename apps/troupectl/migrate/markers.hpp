#pragma once

#include "actors/node/data/restored_directory.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::ctl {

/// Encodes the progress of each new member's migration process as a number. The processes publish
/// these markers in etcd as lease IDs and as the member IDs of alarms, which changes no key.
///
/// A marker is a zero bit, a hash of the new cluster and the member's name (37 bits), the stage
/// (2 bits), and a hash of the state on which the members must agree (24 bits).
class migration_markers {
public:
  enum class stage : std::uint8_t { ready, fenced, verified, committed };

  explicit migration_markers(const restore_order& order);

  /// Returns the marker of this process.
  std::uint64_t own(stage reached, std::string_view state = {}) const;

  /// Returns whether `id` is a marker of any member of this migration.
  bool contains(std::uint64_t id) const;

  static stage stage_of(std::uint64_t marker);

  /// Both are comma-separated member names.
  struct tally {
    /// Have not reached the stage.
    std::string missing;
    /// Have reached it with another state.
    std::string different;
  };

  /// Compares the markers among `ids` with the marker `own` of this process.
  tally compare(const std::vector<std::uint64_t>& ids, std::uint64_t own) const;

private:
  struct member {
    std::string name;
    std::uint64_t tag = 0;
  };

  std::vector<member> members_;
  std::uint64_t own_tag_ = 0;
};

} // namespace troupe::ctl
