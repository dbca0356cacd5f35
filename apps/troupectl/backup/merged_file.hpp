#pragma once

#include "apps/troupectl/backup/packed_file.hpp"

/// A merged file is a tar archive of an index and all segment files of one folder, unchanged. So
/// merging needs no key, and `tar` reverts it. All functions throw target_error.
namespace troupe::ctl {

struct segment_extent {
  std::uint64_t number = 0;
  std::uint64_t size_bytes = 0;
  /// In the merged file; 0 for a segment in a file of its own.
  std::uint64_t offset = 0;
};

/// Returns the extents of all segments in the merged file of `number`'s folder, in order; none if
/// there is no such file. @throws backup_damaged, backup_refused
std::vector<segment_extent> read_merged_index(backup_target& from, std::uint64_t number);

/// Writes a merged file. Readers see it only after `commit`.
class merged_writer {
public:
  /// @param segments all those of one folder, in order. Their offsets are ignored.
  merged_writer(backup_target& to, const std::vector<segment_extent>& segments);

  /// Must be called for each of `segments` in order, with that many bytes.
  void add(std::uint64_t number, std::string_view file);

  /// Changes nothing if another process has merged the folder.
  void commit();

private:
  void add_member(const std::string& name, std::string_view bytes);

  std::unique_ptr<target_writer> file_;
};

} // namespace troupe::ctl
