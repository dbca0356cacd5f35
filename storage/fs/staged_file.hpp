#pragma once

#include <string>

namespace troupe::etcd {

/// A new file that gets its name only when it is complete and on disk. Until then it is in the
/// directory `path`.part. Only the owner can read either. All functions throw storage_error.
class staged_file {
public:
  /// Takes over the directory that a killed process left.
  /// @throws storage_error `data_foreign` if `path` exists or `path`.part is not a directory of
  /// this user, `data_locked` if another process is writing the file.
  explicit staged_file(std::string path);

  /// Removes the directory, and the file unless it was committed.
  ~staged_file();

  staged_file(const staged_file&) = delete;
  staged_file& operator=(const staged_file&) = delete;

  /// Open for reading and writing.
  int descriptor() const {
    return file_;
  }

  /// The file's name until `commit`.
  const std::string& staging_path() const {
    return staging_path_;
  }

  /// A free name for the writer's temporary data, which is removed with the directory.
  const std::string& scratch_path() const {
    return scratch_path_;
  }

  /// Syncs the file and renames it. Never replaces an existing file.
  void commit();

private:
  void lock_directory();
  void remove_files() const;
  void release();

  const std::string path_;
  const std::string directory_path_;
  const std::string staging_path_;
  const std::string scratch_path_;
  /// Holds the lock.
  int directory_ = -1;
  int file_ = -1;
};

/// @throws storage_error `disk_full` or `io_error`: "cannot ACTION PATH: " and the text of `error`.
[[noreturn]] void fail_file(const std::string& action, const std::string& path, int error);

} // namespace troupe::etcd
