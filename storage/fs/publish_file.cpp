#include "storage/fs/publish_file.hpp"

#include "storage/fs/posix_file_system.hpp"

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
  if (const int sync_error = storage::sync_parent_directory(to))
    request.fail("sync the directory of", to, sync_error);
  return error == 0;
}

} // namespace troupe
