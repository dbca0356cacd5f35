// `troupectl backup prune`.

#include "actors/runtime/text/count_text.hpp"
#include "apps/troupectl/backup/backup_clock.hpp"
#include "apps/troupectl/backup/backup_expiry.hpp"
#include "apps/troupectl/backup/commands.hpp"
#include "apps/troupectl/confirm.hpp"
#include "apps/troupectl/transfer/restoring.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <ostream>

namespace troupe::ctl {

namespace {

const std::vector<flag> backup_prune_flags{
  {"dry-run", flag_kind::boolean, "false", "Print what has expired, and remove nothing"},
  {"from", flag_kind::text, "", "Location of the backup: a directory or s3://BUCKET/PREFIX"},
  {"keep", flag_kind::text, "", "How long a moment stays restorable; required"},
  {"yes", flag_kind::boolean, "false", "Do not ask for confirmation at a terminal", 'y'},
};

int backup_prune(context& it) {
  const auto location = backup_location(it, "from");
  const auto keep = period_flag(it, "keep");
  backup_files files{location, {}};
  const auto catalog = read_catalog(files);
  for (const auto& damage : catalog.damage)
    it.err << "Warning: " << it.for_err(damage) << '\n';
  if (catalog.spans.empty())
    throw command_failed(exit_error, "there is no continuous backup at " + location);
  auto clock = catalog.tail.header.clock();
  const auto now = read_clocks();
  update_clock(clock, catalog.tail.header.time_ms(), now);
  const auto& oldest = oldest_kept_base(catalog, clock.boot_ms() + now.uptime_ms - keep.count(),
                                        clock.unmeasured_ms());
  std::uint64_t expired = 0;
  for (const auto& span : catalog.spans)
    for (const auto& base : span.bases)
      expired += base.first_segment() < oldest.first_segment() ? 1U : 0U;
  it.out << fmt::format("Expired: {}. The oldest kept moment is revision {} of timeline {}, {}\n",
                        count_text(expired, "base"), oldest.first_revision(), oldest.timeline(),
                        catalog.wall_text(oldest.first_time_ms()));
  if (it.flags().boolean("dry-run"))
    return exit_success;
  if (expired > 0 && it.in_is_terminal && !it.flags().boolean("yes")
      && !confirm(it, "Remove the earlier moments?"))
    throw command_failed(exit_error, "not confirmed, so nothing was removed");
  const auto removed = expire_before(files, catalog, oldest);
  it.out << fmt::format("Removed {} and {} of changes\n", count_text(removed.bases, "base"),
                        count_text(removed.segments, "file"));
  return exit_success;
}

} // namespace

command backup_prune_command() {
  return {
    "backup prune",
    "--from <location> --keep <duration> [options]",
    "Removes the expired files of a backup",
    backup_prune,
    backup_prune_flags,
    "backup prune --from=/var/backups/troupe --keep=2d --dry-run",
    "'backup run' does this by itself. The newest base and its changes are always kept. Needs no\n"
    "cluster, private key or free space, and is safe while the backup runs."};
}

} // namespace troupe::ctl
