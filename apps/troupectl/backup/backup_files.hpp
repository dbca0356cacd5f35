#pragma once

#include "apps/troupectl/backup/packed_file.hpp"
#include "messages/proto/backup.pb.h"

#include <filesystem>

namespace troupe::ctl {

/// Names, reads and writes the files of a continuous backup (storage/format.md). All functions
/// throw target_error, and reads also backup_damaged and backup_refused. Not thread-safe.
class backup_files {
public:
  /// See `open_target`.
  backup_files(const std::string& location, const std::function<bool()>& canceled)
      : target_(open_target(location, canceled)), canceled_(canceled) {}

  backup_target& target() {
    return *target_;
  }

  /// Stores a segment and updates the head. Returns false if the segment's number is taken.
  bool append(const troupepb::BackupSegment& segment);

  troupepb::BackupSegment read_segment(std::uint64_t number);
  bool has_segment(std::uint64_t number);

  /// Returns the copy of the newest segment's header. After a crash it can be an older one's.
  troupepb::SegmentHeader read_head();

  /// Returns the highest number below `end` that has a file, or 0.
  std::uint64_t last_segment_before(std::uint64_t end = UINT64_MAX);

  /// Stores the local file `path`, and sets `file` and `size_bytes` of `base`.
  void upload_base(const std::string& path, troupepb::BackupBase& base);

  /// Removes the bases and segments that `oldest` and later bases do not need.
  void remove_before(const troupepb::BackupBase& oldest);

  /// Returns the name of the file that says that a cluster was restored from this backup.
  static std::string restore_marker(std::uint64_t cluster);

  /// Returns the names of all bases and restore markers.
  std::vector<std::string> bases_and_markers();

  bool exists(const std::string& name) {
    return target_->read(name, 0, 1).has_value();
  }

  /// Reads a file only to verify its checksum.
  void check(const std::string& name);

private:
  troupepb::BackupSegment read_record(const std::string& name);
  void check_canceled() const;

  std::unique_ptr<backup_target> target_;
  std::function<bool()> canceled_;
};

/// Returns $TMPDIR, or else /var/tmp: temporary files are as large as the store, and /tmp is often
/// in memory. @throws command_failed if it is not a directory.
std::filesystem::path scratch_directory();

} // namespace troupe::ctl
