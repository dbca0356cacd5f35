#include "storage/fs/publish_file.hpp"

#include "storage/fs/posix_file_system.hpp"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

namespace troupe {

namespace {

/// Renames unless `to` exists, with a lock file against other writers. Returns 0 or an errno.
int rename_under_lock(const char* from, const std::filesystem::path& to) {
  const auto lock_path = to.parent_path() / ("." + to.filename().string() + ".lock");
  const int lock = ::open(lock_path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (lock < 0)
    return errno;
  int error = 0;
  if (::flock(lock, LOCK_EX | LOCK_NB) == 0 && ::access(to.c_str(), F_OK) == 0)
    error = EEXIST;
  else if (errno != ENOENT || ::rename(from, to.c_str()) < 0)
    error = errno;
  ::close(lock);
  // Once `to` exists, two writers may hold different lock files: neither renames.
  if (error == 0 || error == EEXIST)
    ::unlink(lock_path.c_str());
  return error;
}

/// Returns 0 or an errno.
int rename_file(const char* from, const char* to, bool replace) {
  if ((replace ? ::rename(from, to) : ::renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE))
      == 0)
    return 0;
  // NFS does not support the flag, and many SMB and FUSE volumes have no hard links either.
  if (replace || (errno != EINVAL && errno != ENOSYS && errno != EOPNOTSUPP))
    return errno;
  if (::link(from, to) == 0)
    return 0;
  return errno == EEXIST ? EEXIST : rename_under_lock(from, to);
}

} // namespace

bool publish_file(const publish_request& request) {
  const auto& to = request.to.native();
  if (const int error = ::fsync(request.descriptor) < 0 ? errno : 0)
    request.fail("write", to, error);
  if (request.before_rename)
    request.before_rename();
  const int error = rename_file(request.from.c_str(), to.c_str(), request.replace);
  if (error != 0 && (request.replace || error != EEXIST))
    request.fail(request.replace ? "replace" : "create", to, error);
  // Also for an existing file, whose writer may have crashed before this step.
  if (const int sync_error = storage::sync_parent_directory(to))
    request.fail("sync the directory of", to, sync_error);
  return error == 0;
}

} // namespace troupe
