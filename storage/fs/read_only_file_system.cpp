#include "storage/fs/read_only_file_system.hpp"

#include "storage/fs/block_buffer.hpp"
#include "storage/fs/error_numbers.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/staged_file.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <system_error>
#include <unistd.h>

namespace troupe::storage {

namespace {

/// Errors such as a lack of descriptors say nothing about the file.
[[noreturn]] void fail_read(const std::string& action, const std::string& path, int error) {
  throw storage_error{error == ENOENT ? errc::data_damaged : meaning_of(error, true),
                      "cannot " + action + " " + path + ": "
                        + std::generic_category().message(error)};
}

class uncached_file final : public file {
public:
  explicit uncached_file(std::string path)
      : path_(std::move(path)), descriptor_(::open(path_.c_str(), O_RDONLY | O_CLOEXEC)) {
    if (descriptor_ < 0)
      fail_read("open", path_, errno);
    ::fcntl(descriptor_, F_SETFL, O_DIRECT);
  }

  uncached_file(const uncached_file&) = delete;
  uncached_file& operator=(const uncached_file&) = delete;

  ~uncached_file() override {
    ::close(descriptor_);
  }

  std::size_t read(std::uint64_t offset, std::span<std::byte> bytes) const override {
    std::size_t done = 0;
    while (done < bytes.size()) {
      const auto at = offset + done;
      if (at < start_ || at >= start_ + piece_.size())
        load(at - (at % block_bytes));
      if (at >= start_ + piece_.size())
        break;
      const auto count = std::min(bytes.size() - done, start_ + piece_.size() - at);
      std::ranges::copy(piece_.subspan(at - start_, count), bytes.subspan(done).begin());
      done += count;
    }
    return done;
  }

  void write_durable(std::uint64_t, std::span<const std::byte>) override {
    etcd::fail_file("write", path_, EROFS);
  }

  std::uint64_t size() const override {
    return static_cast<std::uint64_t>(std::max<off_t>(::lseek(descriptor_, 0, SEEK_END), 0));
  }

private:
  void load(std::uint64_t start) const {
    constexpr std::size_t piece_bytes = std::size_t{256} << 10;
    const auto room = buffer_.obtain(piece_bytes);
    piece_ = {};
    start_ = start;
    auto count = ::pread(descriptor_, room.data(), room.size(), static_cast<off_t>(start));
    // The device may refuse direct reads, and a bad sector must not hide the blocks before it.
    if (count < 0 && errno == EINVAL)
      ::fcntl(descriptor_, F_SETFL, 0);
    if (count < 0)
      count = ::pread(descriptor_, room.data(), block_bytes, static_cast<off_t>(start));
    if (count < 0)
      fail_read("read byte " + std::to_string(start) + " of", path_, errno);
    piece_ = room.first(static_cast<std::size_t>(count));
  }

  const std::string path_;
  const int descriptor_;
  mutable block_buffer buffer_;
  mutable std::span<const std::byte> piece_;
  mutable std::uint64_t start_ = 0;
};

} // namespace

std::unique_ptr<file> read_only_file_system::open(const std::string& path, open_mode) {
  return std::make_unique<uncached_file>(path);
}

void read_only_file_system::rename(const std::string& from, const std::string&) {
  etcd::fail_file("rename", from, EROFS);
}

void read_only_file_system::remove(const std::string& path) {
  etcd::fail_file("remove", path, EROFS);
}

std::vector<std::string> read_only_file_system::list(const std::string& directory) const {
  return posix_file_system{}.list(directory);
}

void read_only_file_system::sync_directory(const std::string& directory) {
  etcd::fail_file("sync", directory, EROFS);
}

void read_only_file_system::make_directory(const std::string& path) {
  etcd::fail_file("create", path, EROFS);
}

std::unique_ptr<directory_lock>
read_only_file_system::lock_directory(const std::string& directory) {
  return lock_posix_directory(directory, false);
}

} // namespace troupe::storage
