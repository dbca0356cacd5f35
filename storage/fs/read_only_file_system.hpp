#pragma once

#include "storage/fs/file_system.hpp"

namespace troupe::storage {

/// The machine's file system, for checks that must change nothing: every change throws
/// storage_error. Its files bypass the page cache where the file system allows it, so they show
/// what is on the disk and evict nothing. An open file keeps the last piece that it read.
class read_only_file_system final : public file_system {
public:
  std::unique_ptr<file> open(const std::string& path, open_mode mode) override;
  void rename(const std::string& from, const std::string& to) override;
  void remove(const std::string& path) override;
  std::vector<std::string> list(const std::string& directory) const override;
  void sync_directory(const std::string& directory) override;
  void make_directory(const std::string& path) override;
  /// Takes a shared lock, if the directory has a lock file. Returns null otherwise.
  std::unique_ptr<directory_lock> lock_directory(const std::string& directory) override;
};

} // namespace troupe::storage
