#include "storage/fs/posix_file_system.hpp"

#include "storage/fs/descriptor_budget.hpp"
#include "storage/fs/error_numbers.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <cerrno>
#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <system_error>
#include <tuple>
#include <unistd.h>
#include <utility>

namespace troupe::storage {
namespace {

[[noreturn]] void fail(const char* operation, const std::string& path, int error) {
  const auto text = path + ": " + operation + ": " + std::generic_category().message(error);
  if (error == ENOENT)
    throw missing_file{errc::io_error, text};
  throw storage_error{meaning_of(error), text};
}

/// Repeats a system call that a signal interrupted.
template <class Call>
auto uninterrupted(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR)
    result = call();
  return result;
}

/// Owns one descriptor; -1 owns none.
class descriptor {
public:
  explicit descriptor(int fd = -1) : fd_(fd) {}

  descriptor(descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

  descriptor& operator=(descriptor&&) = delete;

  ~descriptor() {
    if (fd_ >= 0)
      ::close(fd_);
  }

  int get() const {
    return fd_;
  }

  bool valid() const {
    return fd_ >= 0;
  }

private:
  int fd_;
};

descriptor open_descriptor(const std::string& path, int flags) {
  const auto open = [&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0600); };
  return descriptor{await_descriptor([&] { return uninterrupted(open); },
                                     [](int fd) { return fd < 0 && errno == EMFILE; })};
}

/// btrfs flushes the device twice for a direct write with O_DSYNC, and once for fdatasync.
bool prefers_dsync(const descriptor& fd) {
  struct statfs system{};
  return ::fstatfs(fd.get(), &system) != 0 || system.f_type != BTRFS_SUPER_MAGIC;
}

/// Returns the errno, or 0, and the name of the last system call.
std::pair<int, const char*> try_sync_directory(const std::string& path) {
  const auto directory = open_descriptor(path, O_RDONLY | O_DIRECTORY);
  if (!directory.valid())
    return {errno, "open"};
  return {uninterrupted([&] { return ::fsync(directory.get()); }) < 0 ? errno : 0, "fsync"};
}

std::string parent_of(const std::string& path) {
  auto end = path.find_last_not_of('/');
  auto slash = end == std::string::npos ? end : path.rfind('/', end);
  if (slash == std::string::npos)
    return path.starts_with('/') ? "/" : ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

bool block_aligned(std::uint64_t offset, std::span<const std::byte> bytes) {
  auto address = reinterpret_cast<std::uintptr_t>(bytes.data());
  return (offset | address | bytes.size()) % block_bytes == 0;
}

class posix_file final : public file {
public:
  posix_file(std::string path, descriptor cached, descriptor direct, bool has_dsync)
      : path_(std::move(path)), cached_(std::move(cached)), direct_(std::move(direct)),
        has_dsync_(has_dsync) {
    if (::fstat(cached_.get(), &opened_) < 0)
      fail("fstat", path_, errno);
  }

  // Asking for a time would make the next write update the inode, and sync that.
  bool is_removed() const override {
    struct statx found{};
    if (::statx(AT_FDCWD, path_.c_str(), AT_STATX_DONT_SYNC, STATX_INO, &found) != 0)
      return errno == ENOENT || errno == ENOTDIR;
    return found.stx_ino != opened_.st_ino
           || makedev(found.stx_dev_major, found.stx_dev_minor) != opened_.st_dev;
  }

  std::size_t read(std::uint64_t offset, std::span<std::byte> bytes) const override {
    std::size_t done = 0;
    while (done < bytes.size()) {
      auto rest = bytes.subspan(done);
      auto at = static_cast<off_t>(offset + done);
      auto n = uninterrupted([&] { return ::pread(cached_.get(), rest.data(), rest.size(), at); });
      if (n < 0)
        fail("read", path_, errno);
      if (n == 0)
        break;
      done += static_cast<std::size_t>(n);
    }
    return done;
  }

  void write_durable(std::uint64_t offset, std::span<const std::byte> bytes) override {
    if (direct_.valid() && block_aligned(offset, bytes)) {
      write_all(direct_, offset, bytes);
      if (!has_dsync_)
        sync();
      return;
    }
    write_all(cached_, offset, bytes);
    sync();
  }

  std::uint64_t size() const override {
    struct stat status{};
    if (::fstat(cached_.get(), &status) < 0)
      fail("fstat", path_, errno);
    return static_cast<std::uint64_t>(status.st_size);
  }

private:
  void sync() {
    if (uninterrupted([&] { return ::fdatasync(cached_.get()); }) < 0)
      fail("fdatasync", path_, errno);
  }

  /// Continues a short write where it ended. What cannot go the direct way (the rest does not start
  /// at a block, or the device wants larger ones) goes the other one.
  void write_all(const descriptor& fd, std::uint64_t offset, std::span<const std::byte> bytes) {
    while (!bytes.empty()) {
      auto n = uninterrupted(
        [&] { return ::pwrite(fd.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset)); });
      auto refused = n < 0 && errno == EINVAL;
      if (n == 0 || (n < 0 && !(refused && &fd == &direct_)))
        fail("write", path_, n == 0 ? EIO : errno);
      auto done = refused ? 0 : static_cast<std::size_t>(n);
      offset += done;
      bytes = bytes.subspan(done);
      if (&fd == &direct_ && (refused || !block_aligned(offset, bytes))) {
        write_all(cached_, offset, bytes);
        sync();
        return;
      }
    }
  }

  std::string path_;
  descriptor cached_;
  /// O_DIRECT, for durable writes of whole blocks; invalid if the file system lacks it.
  descriptor direct_;
  bool has_dsync_;
  struct stat opened_{};
};

struct posix_directory_lock final : directory_lock {
  std::vector<descriptor> locked;
};

} // namespace

std::unique_ptr<file> posix_file_system::open(const std::string& path, open_mode mode) {
  auto flags = O_RDWR | (mode == open_mode::create ? O_CREAT | O_EXCL : 0);
  auto cached = open_descriptor(path, flags);
  if (!cached.valid())
    fail(mode == open_mode::create ? "create" : "open", path, errno);
  const bool has_dsync = prefers_dsync(cached);
  auto direct = open_descriptor(path, O_WRONLY | O_DIRECT | (has_dsync ? O_DSYNC : 0));
  if (!direct.valid() && errno != EINVAL && errno != EOPNOTSUPP)
    fail("open", path, errno);
  return std::make_unique<posix_file>(path, std::move(cached), std::move(direct), has_dsync);
}

void posix_file_system::rename(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) < 0)
    fail("rename", from, errno);
}

void posix_file_system::remove(const std::string& path) {
  if (::unlink(path.c_str()) < 0)
    fail("remove", path, errno);
}

std::vector<std::string> posix_file_system::list(const std::string& directory) const {
  std::unique_ptr<DIR, int (*)(DIR*)> stream{::opendir(directory.c_str()), ::closedir};
  if (!stream)
    fail("list", directory, errno);
  std::vector<std::string> names;
  errno = 0;
  while (const auto* found = ::readdir(stream.get())) {
    std::string name = found->d_name;
    if (name != "." && name != "..")
      names.push_back(std::move(name));
    errno = 0;
  }
  if (errno != 0)
    fail("list", directory, errno);
  std::sort(names.begin(), names.end());
  return names;
}

void posix_file_system::sync_directory(const std::string& directory) {
  if (const auto [error, operation] = try_sync_directory(directory); error != 0)
    fail(operation, directory, error);
}

int sync_parent_directory(const std::string& path) {
  return try_sync_directory(parent_of(path)).first;
}

void posix_file_system::make_directory(const std::string& path) {
  const bool is_new = ::mkdir(path.c_str(), 0700) == 0;
  if (!is_new && errno != EEXIST)
    fail("create directory", path, errno);
  // A directory from before may let others in, and the umask may have kept the owner out. A volume
  // of another owner, or one without modes such as an SMB share, refuses the change.
  std::ignore = ::chmod(path.c_str(), 0700);
  const auto parent = parent_of(path);
  const bool may_read = is_new || ::faccessat(AT_FDCWD, parent.c_str(), R_OK, AT_EACCESS) == 0;
  for (const auto& each : may_read ? std::vector{path, parent} : std::vector{path}) {
    std::unique_lock lock{mutex_};
    if (!is_new && synced_.contains(each))
      continue;
    synced_.erase(each);
    lock.unlock();
    sync_directory(each);
    lock.lock();
    synced_.insert(each);
  }
}

std::unique_ptr<directory_lock> posix_file_system::lock_directory(const std::string& directory) {
  return lock_posix_directory(directory, true);
}

// Cleanup jobs remove the empty file, so the directory is locked too. Network file systems lock
// only the file.
std::unique_ptr<directory_lock> lock_posix_directory(const std::string& directory, bool writes) {
  auto lock = std::make_unique<posix_directory_lock>();
  const auto take = [&](const std::string& path, int flags) {
    const auto& fd = lock->locked.emplace_back(open_descriptor(path, flags));
    if (fd.valid() && ::flock(fd.get(), (writes ? LOCK_EX : LOCK_SH) | LOCK_NB) == 0)
      return;
    if (errno == EWOULDBLOCK)
      throw storage_error{errc::data_locked,
                          path
                            + (writes ? ": locked by another process that uses this data directory"
                                      : ": the member is running; stop it first")};
    if ((flags & O_CREAT) != 0)
      fail(fd.valid() ? "lock" : "create", path, errno);
  };
  take(directory + "/LOCK", writes ? O_RDWR | O_CREAT : O_RDONLY);
  take(directory, O_RDONLY);
  return lock;
}

} // namespace troupe::storage
