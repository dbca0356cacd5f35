#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe::etcd {

/// A regular file, opened read-only. It is read with pread and not mapped, so it does not count
/// toward the process's memory. Throws storage_error io_error.
class input_file {
public:
  explicit input_file(std::string path);
  ~input_file();

  input_file(const input_file&) = delete;
  input_file& operator=(const input_file&) = delete;

  const std::string& path() const {
    return path_;
  }

  /// When the file was opened.
  std::uint64_t size() const {
    return size_;
  }

  /// Appends exactly `bytes` bytes, starting at `offset`, to `out`.
  void append(std::uint64_t offset, std::size_t bytes, std::string& out) const;

  /// Takes a shared flock until destruction. @returns false if a process holds an exclusive one.
  bool try_lock_shared() const;

  /// Throws storage_error data_damaged, with the path and `what`.
  [[noreturn]] void fail_damaged(const std::string& what) const;

private:
  const std::string path_;
  int descriptor_ = -1;
  std::uint64_t size_ = 0;
};

} // namespace troupe::etcd
