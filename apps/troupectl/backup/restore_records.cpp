#include "apps/troupectl/backup/restore_records.hpp"

namespace troupe::ctl {

void write_restore_marker(backup_files& files, std::uint64_t cluster) {
  const auto last = read_tail(files).header;
  troupepb::RestoreMarker marker;
  marker.set_timeline(last.base().timeline());
  marker.set_revision(last.position().revision());
  const auto name = backup_files::restore_marker(cluster);
  files.target().overwrite(name, pack_bytes(name, marker.SerializeAsString()));
}

std::optional<troupepb::RestoreMarker> read_restore_marker(backup_files& files,
                                                           std::uint64_t cluster) {
  const auto name = backup_files::restore_marker(cluster);
  if (!files.exists(name))
    return std::nullopt;
  std::string content;
  unpack_file(files.target(), name, [&](std::string_view bytes) { content += bytes; });
  troupepb::RestoreMarker marker;
  if (!marker.ParseFromString(content))
    throw corrupt_file_error(name, "invalid content");
  return marker;
}

} // namespace troupe::ctl
