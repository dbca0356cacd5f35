#include "storage/fs/pinned_paths.hpp"

#include "storage/fs/file_system.hpp"

#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace troupe::storage {

pinned_paths::~pinned_paths() {
  clear();
}

// Closing an O_PATH descriptor leaves the process's fcntl locks on the file in place.
void pinned_paths::pin(const std::string& path) {
  const std::scoped_lock lock{mutex_};
  if (descriptors_.contains(path))
    return;
  if (const int opened = ::open(path.c_str(), O_PATH | O_CLOEXEC); opened >= 0)
    descriptors_[path] = opened;
}

void pinned_paths::clear() {
  const std::scoped_lock lock{mutex_};
  for (const auto& [path, opened] : descriptors_)
    ::close(opened);
  descriptors_.clear();
}

void pinned_paths::check() const {
  const std::scoped_lock lock{mutex_};
  for (const auto& [path, opened] : descriptors_) {
    struct stat found{};
    struct stat held{};
    // Other errors are left to the operation that follows.
    if (::stat(path.c_str(), &found) != 0
          ? errno == ENOENT || errno == ENOTDIR
          : ::fstat(opened, &held) == 0
              && (found.st_dev != held.st_dev || found.st_ino != held.st_ino))
      throw missing_file{errc::io_error,
                         path
                           + " was moved, deleted or replaced while it was in use; stop a member "
                             "before you change its data directory"};
  }
}

} // namespace troupe::storage
