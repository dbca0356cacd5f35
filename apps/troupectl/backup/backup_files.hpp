#pragma once

#include "apps/troupectl/backup/packed_file.hpp"
#include "apps/troupectl/encryption/age_keys.hpp"
#include "apps/troupectl/system/scratch_directory.hpp"
#include "messages/proto/backup.pb.h"

#include <chrono>
#include <filesystem>
#include <functional>

namespace troupe::ctl {

class segment_prefetcher;

/// Numbers of files. A merged file counts as one file of segments.
struct removed_files {
  std::uint64_t bases = 0;
  std::uint64_t segments = 0;
};

/// Names, reads and writes the files of a continuous backup (storage/format.md). All functions
/// throw target_error, and reads also backup_damaged and backup_refused. Not thread-safe.
///
/// With recipients, new bases and segments are encrypted. Without, writing to an encrypted backup
/// throws backup_refused. Only `read_segment` and `read_base` need an identity.
class backup_files {
public:
  /// See `open_target`. Several threads may call `canceled` at once.
  backup_files(const std::string& location, const std::function<bool()>& canceled,
               age::keyring keys = {});
  backup_files(backup_files&&) noexcept;
  ~backup_files();

  backup_target& target() {
    return *target_;
  }

  /// Stores a segment, and updates the head when that is due. Returns false if the segment's number
  /// is taken or merged.
  bool append(const troupepb::BackupSegment& segment);

  /// Stores the header of the last appended segment as the head, unless it is there. Logs a
  /// failure.
  void update_head();

  troupepb::BackupSegment read_segment(std::uint64_t number);

  /// Verifies a segment's checksum, and returns its header.
  troupepb::SegmentHeader read_header(std::uint64_t number);

  /// Starts to fetch the segments from `first` to `last` in parallel, for reads in that order.
  void read_ahead(std::uint64_t first, std::uint64_t last);

  bool has_segment(std::uint64_t number);

  /// Returns the copy of a recent segment's header. On S3 it can be minutes old.
  troupepb::SegmentHeader read_head();

  /// Returns the highest number below `end` that is stored, or 0.
  std::uint64_t last_segment_before(std::uint64_t end = UINT64_MAX);

  /// Replaces each complete folder of segments by one file, except the newest folder. Safe with
  /// concurrent readers, writers and merges.
  void merge_segments();

  /// Stores the local file `path`, and sets `file` and `size_bytes` of `base`.
  /// @param on_progress gets the bytes of the file that have been read so far.
  void upload_base(const std::string& path, troupepb::BackupBase& base,
                   const std::function<void(std::uint64_t)>& on_progress = {});

  /// Passes a base's content to `out` in pieces. The content is verified only once this returns.
  void read_base(const troupepb::BackupBase& base, const byte_sink& out);

  /// Returns false if `upload_base` would encrypt to other recipients than those of `base`.
  bool has_current_recipients(const troupepb::BackupBase& base);

  /// Removes the bases and segments that `oldest` and later bases do not need. A merged file stays
  /// while one of its segments is needed.
  removed_files remove_before(const troupepb::BackupBase& oldest);

  /// Returns the name of the file that says that a cluster was restored from this backup.
  static std::string restore_marker(std::uint64_t cluster);

  /// Returns the names of all bases and restore markers.
  std::vector<std::string> bases_and_markers();

  bool exists(const std::string& name) {
    return target_->read(name, 0, 1).has_value();
  }

  /// Reads a file only to verify it. Of an encrypted base without an identity, verifies the header.
  void check(const std::string& name);

private:
  std::string fetch_segment(std::uint64_t number);
  troupepb::BackupSegment read_record(std::uint64_t number, bool with_changes);
  void check_may_write();
  void write_head();
  void check_canceled() const;

  std::string location_;
  std::unique_ptr<backup_target> target_;
  std::function<bool()> canceled_;
  age::keyring keys_;
  std::unique_ptr<segment_prefetcher> prefetcher_;

  /// Of the last segment that `append` has stored, as it may appear in clear.
  troupepb::SegmentHeader appended_;
  bool head_is_stale_ = false;
  std::chrono::steady_clock::time_point head_due_;
  /// The name and the recipients of the last base that `has_current_recipients` has read.
  std::pair<std::string, std::vector<std::string>> known_base_;
};

} // namespace troupe::ctl
