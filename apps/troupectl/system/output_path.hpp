#pragma once

#include <filesystem>
#include <iosfwd>

namespace troupe::ctl {

/// Refuses an output path inside a member's store or Raft log, where it could replace one of their
/// files or keep the member from starting. An empty path passes. @throws command_failed
void refuse_member_files(const std::filesystem::path& path);

/// Refuses to replace a link, a pipe, a device or a directory with a file. @throws command_failed
void refuse_special_file(const std::filesystem::path& path);

/// Warns if other users can access `path`, as on a volume without file modes.
void warn_of_open_file(std::ostream& err, const std::filesystem::path& path);

} // namespace troupe::ctl
