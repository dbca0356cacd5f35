#pragma once

#include "apps/troupectl/command_line/exit.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::ctl {

/// An operation on a backup target failed or timed out. The text has no credentials.
class target_error : public command_failed {
public:
  explicit target_error(const std::string& text) : command_failed(exit_error, text) {}
};

/// The backup belongs to another cluster, has a newer format, needs a key that was not given, or
/// is on a server that cannot store it safely. A retry does not help.
class backup_refused : public command_failed {
public:
  explicit backup_refused(const std::string& text) : command_failed(exit_error, text) {}
};

/// Writes one new file in bounded memory. Readers see the file whole or not at all, and it is
/// discarded unless committed. Must not outlive its target, or be used after it has thrown.
class target_writer {
public:
  virtual ~target_writer() = default;

  virtual void write(std::string_view bytes) = 0;

  /// Makes the file durable and visible. Returns false, and changes nothing, if the name is taken.
  /// After a target_error the file may or may not exist.
  virtual bool commit() = 0;
};

struct target_entry {
  /// Relative to the listed folder. A subfolder's name ends in '/'.
  std::string name;
  /// 0 for a subfolder.
  std::uint64_t size_bytes = 0;

  bool operator==(const target_entry&) const = default;
};

/// Stores the files of a backup, in a directory or under an S3 prefix. A '/' in a name
/// separates folders, which are created and removed with their files. No part of a name may start
/// with a dot. All functions throw target_error. Not thread-safe: open one per thread.
class backup_target {
public:
  virtual ~backup_target() = default;

  virtual std::unique_ptr<target_writer> create(const std::string& name) = 0;

  /// Creates or replaces a small file, atomically and durably.
  virtual void overwrite(const std::string& name, std::string_view bytes) = 0;

  /// Returns `max_bytes` (at least 1) from `offset`, fewer only at the end of the file, or nothing
  /// if there is no such file. On S3 each call is a request, so read megabytes at a time.
  virtual std::optional<std::string> read(const std::string& name, std::uint64_t offset,
                                          std::size_t max_bytes) = 0;

  /// Returns the files and subfolders directly in `folder`, sorted by name; none if it is missing.
  /// @param folder is empty or ends in '/'.
  virtual std::vector<target_entry> list(const std::string& folder) = 0;

  /// Removes a file, if it exists.
  virtual void remove(const std::string& name) = 0;
};

inline bool is_s3_location(std::string_view location) {
  return location.starts_with("s3://");
}

/// Opens a directory or s3://BUCKET/PREFIX, without any I/O.
/// @param canceled is polled during S3 requests, which fail once it returns true.
/// @throws command_failed if the location or the AWS_* variables are malformed.
std::unique_ptr<backup_target> open_target(const std::string& location,
                                           std::function<bool()> canceled = {});

} // namespace troupe::ctl
