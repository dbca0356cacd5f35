#include "apps/troupectl/backup/segment_fetch.hpp"

#include "apps/troupectl/backup/segment_names.hpp"

namespace troupe::ctl {

namespace {

/// As `backup_target::read`, in requests of bounded size.
std::optional<std::string> read_in_steps(backup_target& from, const std::string& name,
                                         std::uint64_t offset, std::uint64_t max_bytes) {
  std::string bytes;
  while (bytes.size() < max_bytes) {
    const auto count = std::min<std::uint64_t>(max_bytes - bytes.size(), read_step_bytes);
    const auto piece = from.read(name, offset + bytes.size(), count);
    if (!piece)
      return std::nullopt;
    bytes += *piece;
    if (piece->size() < count)
      break;
  }
  return bytes;
}

segment_bytes_map fetch_merged(backup_target& from, std::span<const segment_extent> wanted) {
  const auto begin = wanted.front().offset;
  const auto bytes = read_in_steps(from, merged_name(wanted.front().number), begin,
                                   wanted.back().offset + wanted.back().size_bytes - begin);
  segment_bytes_map found;
  if (bytes)
    for (const auto& each : wanted)
      found[each.number] =
        bytes->substr(std::min<std::uint64_t>(each.offset - begin, bytes->size()), each.size_bytes);
  return found;
}

} // namespace

std::vector<segment_extent> list_unmerged(backup_target& from, std::uint64_t number) {
  std::vector<segment_extent> extents;
  for (const auto& entry : from.list(segment_folder(number)))
    if (const auto each = number_in_name(entry.name);
        each >= first_in_folder(number) && each <= last_in_folder(number))
      extents.push_back({each, entry.size_bytes});
  return extents;
}

std::vector<segment_extent> list_segments(backup_target& from, std::uint64_t number) {
  auto extents = read_merged_index(from, number);
  return extents.empty() ? list_unmerged(from, number) : extents;
}

segment_bytes_map fetch_segments(backup_target& from, std::span<const segment_extent> wanted) {
  if (wanted.front().offset != 0)
    return fetch_merged(from, wanted);
  segment_bytes_map found;
  for (const auto& each : wanted)
    if (auto bytes = read_in_steps(from, segment_name(each.number), 0, UINT64_MAX))
      found[each.number] = std::move(*bytes);
  // If the folder is still not merged, then no merge had removed or freed a name above.
  auto merged = read_merged_index(from, wanted.front().number);
  std::erase_if(merged, [&](const segment_extent& each) {
    return each.number < wanted.front().number || each.number > wanted.back().number;
  });
  if (merged.empty())
    return found;
  found.clear();
  return fetch_merged(from, merged);
}

} // namespace troupe::ctl
