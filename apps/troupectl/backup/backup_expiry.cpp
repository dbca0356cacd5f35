#include "apps/troupectl/backup/backup_expiry.hpp"

#include <algorithm>

namespace troupe::ctl {

std::chrono::milliseconds stored_retention(const troupepb::SegmentHeader& last,
                                           std::int64_t now_ms) {
  using std::chrono::days, std::chrono::milliseconds;
  if (last.keep_ms() > 0)
    return milliseconds{last.keep_ms()};
  const milliseconds age{now_ms - last.oldest_base().first_time_ms()};
  return std::max(days{7}, std::chrono::ceil<days>(age));
}

const troupepb::BackupBase& oldest_kept_base(const backup_catalog& catalog, std::int64_t since_ms,
                                             std::int64_t unmeasured_ms) {
  const auto& needed = oldest_needed_base(catalog.spans, since_ms, unmeasured_ms);
  // Unreadable files, for example during an outage, can hide older bases that are still needed.
  return catalog.damage.empty()
             || needed.first_time_ms() + unmeasured_since(needed, unmeasured_ms) <= since_ms
           ? needed
           : catalog.tail.header.oldest_base();
}

removed_files expire_before(backup_files& files, const backup_catalog& catalog,
                            const troupepb::BackupBase& oldest) {
  if (oldest.first_segment() <= catalog.tail.header.oldest_base().first_segment())
    return files.remove_before(oldest);
  const auto marker = expiry_marker(oldest);
  try {
    // If an earlier attempt failed to remove the files, it has already downloaded the base.
    if (!files.exists(marker))
      files.check(oldest.file());
    else if (!files.exists(oldest.file()))
      throw missing_file_error(oldest.file());
  } catch (const backup_damaged& error) {
    // A restore replays from an earlier base if one is damaged.
    throw backup_damaged(error.what() + std::string{", so the earlier bases are kept"});
  }
  const auto record = [&] { files.target().overwrite(marker, pack_bytes(marker, {})); };
  std::optional<removed_files> removed;
  try {
    // The marker comes first if it can, so that readers do not take the removal for damage.
    record();
  } catch (const target_error&) {
    removed = files.remove_before(oldest);
    record();
  }
  for (const auto& name : expiry_markers(files))
    if (name < marker)
      files.target().remove(name);
  return removed ? *removed : files.remove_before(oldest);
}

} // namespace troupe::ctl
