#include "apps/troupectl/backup/segment_merger.hpp"

#include "apps/troupectl/backup/segment_names.hpp"
#include "apps/troupectl/backup/segment_prefetcher.hpp"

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
  if (merged.empty())
    return;
  // An interrupted copy of the location can have the index without all segments.
  if (const auto end =
        target.read(merged_name(number), merged.back().offset + merged.back().size_bytes, 1);
      !end || end->empty())
    throw corrupt_file_error(merged_name(number), "it is truncated");
  for (const auto& each : segments) {
    if (canceled && canceled())
      return;
    target.remove(segment_name(each.number));
  }
}

} // namespace troupe::ctl
