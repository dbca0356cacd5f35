#include "storage/fs/temporary_file.hpp"

#include "storage/fs/publish_file.hpp"
#include "storage/fs/write_all.hpp"

#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace troupe {

namespace {

/// Throws errno, after closing `descriptor` if it is open.
[[noreturn]] void throw_file_error(const std::string& label, int descriptor = -1) {
  const int error = errno;
  if (descriptor >= 0)
    ::close(descriptor);
  throw std::system_error{error, std::generic_category(), label};
}

} // namespace

temporary_file temporary_file::locked(const std::string& path) {
  constexpr int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC;
  const int created = ::open(path.c_str(), flags | O_EXCL, 0600);
  const int descriptor = created >= 0 ? created : ::open(path.c_str(), flags, 0600);
  if (descriptor < 0 || ::flock(descriptor, LOCK_EX | LOCK_NB) < 0)
    throw_file_error(path, descriptor);
  // A volume may have no modes. But an older file may belong to another user, so it is replaced.
  if (::fchmod(descriptor, 0600) < 0 && created < 0) {
    if (::unlink(path.c_str()) < 0)
      throw_file_error(path, descriptor);
    ::close(descriptor);
    return locked(path);
  }
  if (::ftruncate(descriptor, 0) < 0)
    throw_file_error(path, descriptor);
  return {descriptor, path, path};
}

temporary_file temporary_file::unnamed(std::filesystem::path near) {
  while (!std::filesystem::is_directory(near))
    near = near.parent_path();
  auto label = "cannot write a temporary file in " + near.string();
  // Not every file system supports O_TMPFILE.
  auto name = (near / ".troupectl-XXXXXX").string();
  const int descriptor = ::mkostemp(name.data(), O_CLOEXEC);
  if (descriptor < 0)
    throw_file_error(label);
  // Without /proc, as in a chroot, only its name can open the file again.
  if (::access("/proc/self/fd", F_OK) < 0)
    return {descriptor, std::move(name), std::move(label)};
  ::unlink(name.c_str());
  return {descriptor, "", std::move(label)};
}

temporary_file::temporary_file(int descriptor, std::string path, std::string label)
    : descriptor_(descriptor), path_(std::move(path)), label_(std::move(label)) {}

temporary_file::~temporary_file() {
  if (descriptor_ < 0)
    return;
  if (!path_.empty())
    ::unlink(path_.c_str());
  ::close(descriptor_);
}

std::string temporary_file::path() const {
  return path_.empty() ? "/proc/self/fd/" + std::to_string(descriptor_) : path_;
}

void temporary_file::write(std::string_view bytes) {
  if (!write_all(descriptor_, bytes))
    throw_file_error(label_);
}

void temporary_file::commit(const std::filesystem::path& target) {
  const auto fail = [&](const std::string&, const std::string&, int error) {
    throw std::system_error{error, std::generic_category(), label_};
  };
  publish_file(
    {.descriptor = descriptor_, .from = path_, .to = target, .replace = true, .fail = fail});
  ::close(std::exchange(descriptor_, -1));
}

} // namespace troupe
