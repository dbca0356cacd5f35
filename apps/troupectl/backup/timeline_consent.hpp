#pragma once

#include "apps/troupectl/backup/backup_files.hpp"

/// Decides which clusters may continue a backup on a new timeline.
namespace troupe::ctl {

/// The value of --accept-cluster: ID[:TIMELINE].
struct accepted_cluster {
  /// 0: none.
  std::uint64_t id = 0;
  /// The timeline that the cluster may start; 0 if not given.
  std::uint64_t timeline = 0;
};

/// @throws command_failed
accepted_cluster parse_accepted_cluster(const std::string& text);

bool is_same_cluster(const troupepb::Position& a, const troupepb::Position& b);

/// Throws backup_refused unless the cluster at `now` may start a timeline after the segment `last`.
/// @param wrote_last whether the calling process wrote `last`, so that its own endpoints have
/// switched to that cluster.
void check_new_timeline(backup_files& files, const troupepb::SegmentHeader& last, bool wrote_last,
                        const troupepb::Position& now, const accepted_cluster& accepted);

} // namespace troupe::ctl
