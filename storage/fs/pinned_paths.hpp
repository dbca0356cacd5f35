#pragma once

#include <map>
#include <mutex>
#include <string>

namespace troupe::storage {

/// Detects that a file or directory in use was moved, deleted or replaced. Files are opened by
/// path, so a member would otherwise write into another member's or a restored directory.
/// Thread-safe.
class pinned_paths {
public:
  pinned_paths() = default;
  ~pinned_paths();

  pinned_paths(const pinned_paths&) = delete;
  pinned_paths& operator=(const pinned_paths&) = delete;

  /// Remembers what `path` leads to now. Does nothing if it does not exist or is pinned already.
  void pin(const std::string& path);

  void clear();

  /// @throws storage_error `io_error` if a pinned path leads elsewhere.
  void check() const;

private:
  mutable std::mutex mutex_;
  /// An open descriptor keeps its inode number from being reused.
  std::map<std::string, int> descriptors_;
};

} // namespace troupe::storage
