#include "apps/troupectl/system/output_path.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/member_directory.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/raft_log/raft_log_segment.hpp"

#include <ostream>

namespace troupe::ctl {

namespace {

bool is_store_or_log(const std::filesystem::path& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator at{directory, error}; at != end(at); at.increment(error))
    if (const auto name = at->path().filename().string();
        (name.starts_with("MANIFEST-") && storage::is_store_file(name))
        || storage::parse_segment_file_name(name))
      return true;
  return false;
}

} // namespace

void refuse_member_files(const std::filesystem::path& path) {
  std::error_code error;
  if (const auto name = path.filename().string();
      (is_member_file(name) || name == member_stamp_name)
      && exists(path.parent_path() / data_directory::identity_name, error)
      && is_store_or_log(absolute(path).parent_path() / "state"))
    throw command_failed(exit_bad_arguments, "cannot write " + path.string()
                                               + ": it is a member's file; choose another name");
  for (auto at = weakly_canonical(absolute(path, error), error); at.has_relative_path();
       at = at.parent_path())
    if (is_store_or_log(at))
      throw command_failed(exit_bad_arguments,
                           "cannot write " + path.string() + ": " + at.string()
                             + " holds a member's store or Raft log; choose a path outside it");
}

void refuse_special_file(const std::filesystem::path& path) {
  std::error_code error;
  if (const auto found = symlink_status(path, error); exists(found) && !is_regular_file(found))
    throw command_failed(exit_bad_arguments,
                         "cannot write " + path.string()
                           + ": it is a directory, a link, a pipe or a device; name a file");
}

void warn_of_open_file(std::ostream& err, const std::filesystem::path& path) {
  using std::filesystem::perms;
  std::error_code error;
  const auto mode = status(path, error).permissions();
  if (!error && (mode & (perms::group_all | perms::others_all)) != perms::none)
    err << "Warning: other users can access " << safe_line(path.string())
        << ", because its file system does not set mode 0600\n";
}

} // namespace troupe::ctl
