#include "storage/fs/input_file.hpp"

#include "storage/storage_error.hpp"

#include <cerrno>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace troupe::etcd {

namespace {

[[noreturn]] void fail_input(const std::string& path, int error) {
  throw storage::storage_error{errc::io_error,
                               path + ": " + std::generic_category().message(error)};
}

} // namespace

// O_NONBLOCK: opening a FIFO must not wait for a writer.
input_file::input_file(std::string path)
    : path_(std::move(path)),
      descriptor_(::open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)) {
  if (descriptor_ < 0)
    fail_input(path_, errno);
  struct stat status{};
  if (::fstat(descriptor_, &status) != 0 || !S_ISREG(status.st_mode)) {
    ::close(descriptor_);
    if (S_ISDIR(status.st_mode))
      fail_input(path_, EISDIR);
    throw storage::storage_error{errc::io_error, path_ + ": not a regular file"};
  }
  size_ = static_cast<std::uint64_t>(status.st_size);
}

input_file::~input_file() {
  ::close(descriptor_);
}

void input_file::append(std::uint64_t offset, std::size_t bytes, std::string& out) const {
  out.resize(out.size() + bytes);
  while (bytes > 0) {
    const auto got =
      ::pread(descriptor_, out.data() + out.size() - bytes, bytes, static_cast<off_t>(offset));
    if (got < 0 && errno == EINTR)
      continue;
    if (got < 0)
      fail_input(path_, errno);
    if (got == 0)
      throw storage::storage_error{errc::io_error, path_ + ": the file shrank while it was read"};
    offset += static_cast<std::uint64_t>(got);
    bytes -= static_cast<std::size_t>(got);
  }
}

bool input_file::try_lock_shared() const {
  if (::flock(descriptor_, LOCK_SH | LOCK_NB) == 0)
    return true;
  if (errno != EWOULDBLOCK)
    fail_input(path_, errno);
  return false;
}

void input_file::fail_damaged(const std::string& what) const {
  throw storage::storage_error{errc::data_damaged, path_ + " is corrupt: " + what};
}

} // namespace troupe::etcd
