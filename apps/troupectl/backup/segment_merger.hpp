#pragma once

#include "apps/troupectl/target/backup_target.hpp"

namespace troupe::ctl {

/// Writes the merged file of `number`'s folder, unless a segment is missing, and then removes the
/// segments' own files. Finishes what an interrupted call has left.
/// @param target is open on `location`.
/// @throws target_error; backup_damaged if an existing merged file does not replace the segments.
void merge_folder(backup_target& target, const std::string& location,
                  const std::function<bool()>& canceled, std::uint64_t number);

} // namespace troupe::ctl
