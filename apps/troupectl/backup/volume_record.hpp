#pragma once

#include <string>

/// Tells a new backup directory from one whose volume is not mounted, by a symbolic link in
/// `scratch_directory()` that outlives the process. Both functions ignore S3 locations.
namespace troupe::ctl {

/// Records on which volume `location` is. Logs a failure.
void record_volume(const std::string& location);

/// Throws target_error if `location` was on another volume when it was recorded.
void check_volume(const std::string& location);

} // namespace troupe::ctl
