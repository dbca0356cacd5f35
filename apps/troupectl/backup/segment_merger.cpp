#include "apps/troupectl/backup/segment_merger.hpp"

#include "apps/troupectl/backup/encrypted_file.hpp"
#include "apps/troupectl/backup/segment_names.hpp"
#include "apps/troupectl/backup/segment_prefetcher.hpp"
#include "apps/troupectl/encryption/age_header.hpp"

namespace troupe::ctl {

namespace {

constexpr std::size_t merge_connections = 8;

/// Gives up if a segment has expired meanwhile.
void write_merged_file(backup_target& target, const std::vector<segment_extent>& segments,
                       segment_prefetcher& source, const std::function<bool()>& canceled) {
  merged_writer merged{target, segments};
  for (const auto& each : segments) {
    const auto file = source.take();
    if (!file || file->size() != each.size_bytes || (canceled && canceled()))
      return;
    merged.add(each.number, *file);
  }
  merged.commit();
}

bool is_intact_segment(const std::string& name, std::string_view file) try {
  if (age::is_age_file(file))
    segment_metadata(name, file);
  else
    unpack_bytes(name, file);
  return true;
} catch (const backup_damaged&) {
  return false;
}

/// Reads the merged file back, because a faulty read, write or copy of the location can leave it
/// worse than the segments' own files. Returns false if it has expired, or on cancellation.
bool check_merged_copies(backup_target& target, const std::vector<segment_extent>& segments,
                         segment_prefetcher& merged, const std::function<bool()>& canceled) {
  auto next = segments.front().number;
  for (const auto& each : segments) {
    std::optional<std::string> copy;
    for (; next <= each.number; ++next)
      copy = merged.take();
    if (!copy || (canceled && canceled()))
      return false;
    const auto name = segment_name(each.number);
    if (!is_intact_segment(name, *copy)
        && is_intact_segment(name, target.read(name, 0, each.size_bytes + 1).value_or("")))
      throw corrupt_file_error(merged_name(each.number),
                               "its copy of " + name + " is damaged, so the originals are kept");
  }
  return true;
}

} // namespace

void merge_folder(backup_target& target, const std::string& location,
                  const std::function<bool()>& canceled, std::uint64_t number) {
  const auto first = first_in_folder(number);
  const auto last = last_in_folder(number);
  const auto segments = list_unmerged(target, number);
  auto merged = read_merged_index(target, number);
  if (merged.empty() && segments.size() == last - first + 1) {
    segment_prefetcher source{{location, canceled, merge_connections, first, last}};
    write_merged_file(target, segments, source, canceled);
    merged = read_merged_index(target, number);
  }
  if (merged.empty() || segments.empty())
    return;
  segment_prefetcher copies{
    {location, canceled, merge_connections, segments.front().number, segments.back().number}};
  if (!check_merged_copies(target, segments, copies, canceled))
    return;
  for (const auto& each : segments) {
    if (canceled && canceled())
      return;
    target.remove(segment_name(each.number));
  }
}

} // namespace troupe::ctl
