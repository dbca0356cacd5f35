#pragma once

#include "storage/fs/file_system.hpp"

#include <mutex>
#include <set>

namespace troupe::storage {

/// The machine's own file system. Durable writes of whole blocks bypass the page cache where the
/// file system allows it: less time and half of the CPU (figures in format.md).
/// Safe to share between threads; its files are not.
class posix_file_system final : public file_system {
public:
  std::unique_ptr<file> open(const std::string& path, open_mode mode) override;
  void rename(const std::string& from, const std::string& to) override;
  void remove(const std::string& path) override;
  std::vector<std::string> list(const std::string& directory) const override;
  void sync_directory(const std::string& directory) override;
  void make_directory(const std::string& path) override;
  std::unique_ptr<directory_lock> lock_directory(const std::string& directory) override;

private:
  std::mutex mutex_;
  /// The directories that `make_directory` has synced. A start asks for each several times.
  std::set<std::string> synced_;
};

/// As `file_system::lock_directory`. Unless `writes` is set, the lock is shared and creates no
/// file.
std::unique_ptr<directory_lock> lock_posix_directory(const std::string& directory, bool writes);

/// Syncs the directory that contains `path`. Returns 0 or an errno.
int sync_parent_directory(const std::string& path);

} // namespace troupe::storage
