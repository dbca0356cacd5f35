#include "apps/troupectl/backup/restore_records.hpp"

#include "actors/cli/value_text.hpp"
#include "storage/fs/crc32c.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <set>

namespace troupe::ctl {

namespace {

constexpr std::size_t raised_revision_digits = 20;

/// Returns the start of the names that the members of one restore record.
std::string restore_prefix(std::int64_t revision, const backup_moment& moment,
                           const restore_order& order) {
  std::set<std::string> members;
  for (const auto& member : order.initial_cluster)
    members.insert(fmt::format("{}={}", member.name, fmt::join(member.peer_urls, ",")));
  const auto text = fmt::format("{} {} {} {}", moment.end.base().timeline(), moment.revision,
                                order.cluster_token, fmt::join(members, " "));
  return fmt::format("{:0{}}-{:08x}-", revision, raised_revision_digits,
                     storage::crc32c(std::as_bytes(std::span{text})));
}

std::string member_suffix(const restore_order& order) {
  return fmt::format("{:08x}", storage::crc32c(std::as_bytes(std::span{order.name})));
}

} // namespace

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

raised_revision read_raised_revision(backup_files& files, const backup_moment& moment,
                                     const restore_order& order) {
  raised_revision highest;
  std::set<std::string> names;
  for (const auto& entry : files.target().list("restores/")) {
    if (entry.name.find('-') != raised_revision_digits)
      continue;
    const auto digits = std::string_view{entry.name}.substr(0, raised_revision_digits);
    highest.revision =
      std::max(highest.revision, cli::parse_number<std::int64_t>(digits).value_or(0));
    names.insert(entry.name);
  }
  const auto prefix = restore_prefix(highest.revision, moment, order);
  highest.by_other_members =
    !names.contains(prefix + member_suffix(order))
    && std::ranges::any_of(names, [&](const auto& name) { return name.starts_with(prefix); });
  return highest;
}

void write_raised_revision(backup_files& files, const backup_moment& moment,
                           const restore_order& order) {
  const auto name = "restores/"
                    + restore_prefix(moment.revision + order.rules.bump_revision, moment, order)
                    + member_suffix(order);
  files.target().overwrite(name, pack_bytes(name, {}));
}

} // namespace troupe::ctl
