#include "apps/troupectl/backup/timeline_consent.hpp"

#include "apps/troupectl/backup/restore_records.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe::ctl {

accepted_cluster parse_accepted_cluster(const std::string& text) {
  const auto colon = text.find(':');
  const auto id = go::parse_uint(text.substr(0, colon), 16);
  const auto timeline =
    go::parse_uint(colon == std::string::npos ? "0" : text.substr(colon + 1), 10);
  require_usage(id.problem.empty() && timeline.problem.empty(),
                "--accept-cluster must be a hexadecimal cluster ID, or ID:TIMELINE");
  return {id.value, timeline.value};
}

bool is_same_cluster(const troupepb::Position& a, const troupepb::Position& b) {
  return a.cluster_id() == b.cluster_id()
         && (a.bootstrap_id() == b.bootstrap_id() || a.bootstrap_id() == 0
             || b.bootstrap_id() == 0);
}

void check_new_timeline(backup_files& files, const troupepb::SegmentHeader& last, bool wrote_last,
                        const troupepb::Position& now, const accepted_cluster& accepted) {
  const auto& before = last.position();
  const auto id = now.cluster_id();
  // Without bootstrap IDs, a rollback looks like a cluster that has lost its data.
  if (is_same_cluster(now, before) && now.bootstrap_id() != 0 && before.bootstrap_id() != 0)
    return;
  // A flag that was left in a service's settings must not also accept the next accident.
  const bool was_accepted =
    std::ranges::any_of(read_catalog(files).spans, [&](const backup_span& span) {
      return span.timeline() > 1 && span.end.position().cluster_id() == id;
    });
  const auto timeline = last.base().timeline() + 1;
  if (accepted.id == id && (accepted.timeline == 0 ? !was_accepted : accepted.timeline == timeline))
    return;
  std::string cause = id == before.cluster_id() ? ", bootstrapped again or restored" : "";
  if (const auto marker = read_restore_marker(files, id)) {
    if (wrote_last || marker->timeline() == 0
        || (marker->timeline() == last.base().timeline()
            && marker->revision() == before.revision()))
      return;
    cause = ", restored from it before its last writes";
  }
  throw backup_refused(fmt::format(
    "the backup belongs to cluster {0:x} at revision {1}, but the endpoints serve another cluster "
    "({2:x}{3}) at revision {4}; use another location, or add --accept-cluster={2:x}{5} to "
    "continue on a new timeline; the earlier one then expires after --keep",
    before.cluster_id(), before.revision(), id, cause, now.revision(),
    was_accepted ? fmt::format(":{}", timeline) : ""));
}

} // namespace troupe::ctl
