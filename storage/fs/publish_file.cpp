#include "storage/fs/publish_file.hpp"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <unistd.h>

namespace troupe {

namespace {

bool rename_file(const char* from, const char* to, bool replace) {
  if (replace)
    return ::rename(from, to) == 0;
  // NFS does not support the flag.
  return ::renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0
         || ((errno == EINVAL || errno == ENOSYS) && ::link(from, to) == 0);
}

} // namespace

bool publish_file(const publish_request& request) {
  const auto& to = request.to.native();
  if (const int error = ::fsync(request.descriptor) < 0 ? errno : 0)
    request.fail("write", to, error);
  if (request.before_rename)
    request.before_rename();
  const int error = rename_file(request.from.c_str(), to.c_str(), request.replace) ? 0 : errno;
  if (error != 0 && (request.replace || error != EEXIST))
    request.fail(request.replace ? "replace" : "create", to, error);
  // Also for an existing file, whose writer may have crashed before this step.
  if (const int sync_error = sync_parent_directory(request.to))
    request.fail("sync the directory of", to, sync_error);
  return error == 0;
}

int sync_parent_directory(const std::filesystem::path& path) {
  const auto parent = path.parent_path();
  const int directory =
    ::open(parent.empty() ? "." : parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0)
    return errno;
  const int error = ::fsync(directory) < 0 ? errno : 0;
  ::close(directory);
  return error;
}

} // namespace troupe
