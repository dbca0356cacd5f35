#pragma once

#include "apps/troupectl/backup/merged_file.hpp"

#include <map>
#include <span>

/// Reads the undecoded bytes of segments, from their own files or from a merged file. All functions
/// throw target_error, and backup_damaged or backup_refused for the index of a merged file.
///
/// Once a merged file exists, it alone counts. A writer that was suspended can create a segment's
/// file again, with other content, after a merge has removed it.
namespace troupe::ctl {

/// By number.
using segment_bytes_map = std::map<std::uint64_t, std::string>;

/// Lists the segments of `number`'s folder that have their own files, in order.
std::vector<segment_extent> list_unmerged(backup_target& from, std::uint64_t number);

/// Lists the segments of `number`'s folder in order, merged or not.
std::vector<segment_extent> list_segments(backup_target& from, std::uint64_t number);

/// Returns the segments that exist, also if they were merged since they were listed.
/// @param wanted is not empty, in order, and from one folder. Offsets may all be 0.
segment_bytes_map fetch_segments(backup_target& from, std::span<const segment_extent> wanted);

} // namespace troupe::ctl
