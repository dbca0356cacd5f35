#include "apps/troupectl/undo/backup_planning.hpp"

#include "apps/troupectl/authors/revision_time.hpp"
#include "apps/troupectl/backup/scratch_store.hpp"
#include "apps/troupectl/backup/timeline_consent.hpp"
#include "apps/troupectl/changes/change_source.hpp"
#include "apps/troupectl/command_line/time_text.hpp"
#include "apps/troupectl/connection/key_request.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <ostream>

namespace troupe::ctl {

namespace {

/// Whether a moment of a backup lies in the history of a cluster that has the backup's ID.
enum class history_match : std::uint8_t { same, other, unknown };

/// Asks the cluster at --endpoints. The result is unknown for a user without the role root, and for
/// a position without a bootstrap ID that the cluster no longer has.
history_match match_position(context& it, const troupepb::Position& position) try {
  const auto source = open_change_source(it);
  const auto outcome = source->read(position, 0).outcome();
  if (outcome == troupepb::ChangesResponse::DIVERGED)
    return history_match::other;
  // The change feed compares bootstrap IDs before it reports a gap.
  const bool has_ids = source->is_complete() && position.bootstrap_id() != 0;
  return outcome == troupepb::ChangesResponse::OK || has_ids ? history_match::same
                                                             : history_match::unknown;
} catch (const call_failed& error) {
  if (error.status != status_permission_denied)
    throw;
  return history_match::unknown;
}

/// Compares a range of `backup`, which is at `revision`, with the cluster's. If the cluster has
/// compacted the revision, only the keys that are as old can show a difference.
history_match match_keys(const scratch_store& backup, std::int64_t revision,
                         const paged_range& range, client& cluster) {
  const auto compare = [&](std::int64_t at, const auto& on_difference) {
    range_pages pages{cluster, {range.key, range.end, at}};
    return for_each_difference(backup.pages(range), std::bind_front(&range_pages::next, &pages),
                               on_difference);
  };
  try {
    return compare(revision, [](const key_difference&) {}) == 0 ? history_match::same
                                                                : history_match::other;
  } catch (const call_failed& error) {
    if (error.cause != errc::compacted)
      throw;
  }
  auto match = history_match::unknown;
  compare(0, [&](const key_difference& key) {
    if (key.after != nullptr && key.after->create_revision() <= revision
        && (key.after->mod_revision() <= revision || key.before == nullptr
            || key.before->create_revision() != key.after->create_revision()))
      match = history_match::other;
  });
  return match;
}

/// A dry run writes nothing, so it only warns.
void reject_history(context& it, const backup_moment& moment, std::uint64_t now) {
  const auto id = moment.end.position().cluster_id();
  const auto text = "that revision is from another cluster (" + go::hex(id)
                    + ") than the one at the endpoints (" + go::hex(now)
                    + (id == now ? ", bootstrapped again or restored" : "")
                    + "); to write its keys, add --accept-cluster=" + go::hex(id);
  if (!it.flags().boolean("dry-run"))
    throw command_failed(exit_error, text);
  it.err << "Warning: " << text << '\n';
}

history_match match_history(context& it, const backup_moment& moment,
                            const pb::ResponseHeader& now) {
  const auto& position = moment.end.position();
  if (it.flags().given("accept-cluster")
      && parse_accepted_cluster(it.flags().text("accept-cluster")).id == position.cluster_id())
    return history_match::same;
  return now.cluster_id() == position.cluster_id() && now.revision() >= moment.revision
           ? match_position(it, position)
           : history_match::other;
}

/// Returns false if a key shows that the backup is of another cluster.
bool check_keys(context& it, const std::vector<paged_range>& ranges, const scratch_store& store,
                const backup_moment& moment, client& reader) {
  bool confirmed = true;
  for (const auto& range : ranges) {
    const auto match = match_keys(store, moment.revision, range, reader);
    if (match == history_match::other)
      return false;
    confirmed = confirmed && match == history_match::same;
  }
  if (!confirmed)
    it.err << "Warning: cannot confirm that the backup is of this cluster, and not of an "
              "earlier one with the same ID; check the preview\n";
  return true;
}

std::int64_t current_time_ms(context& it) {
  try {
    return cluster_now_ms(it);
  } catch (const command_failed&) {
    return wall_clock_ms(); // etcd does not report its time.
  }
}

backup_moment find_in_backup(context& it, backup_restorer& from) {
  moment_query query{.timeline = it.flags().count("timeline"),
                     .accept_nearby = it.flags().boolean("accept-nearby")};
  if (it.flags().given("to-time"))
    query.time_ms = parse_time(it.flags().text("to-time"), current_time_ms(it));
  else
    query.revision = it.flags().integer("to-revision");
  if (query.time_ms)
    it.err << "Understood --to-time as " << time_text(*query.time_ms) << ".\n";
  auto moment = from.find(query);
  it.err << "Reading " << moment_text(from.catalog(), moment) << ".\n";
  return moment;
}

} // namespace

void plan_from_backup(context& it, const std::vector<paged_range>& ranges, undo_planner& planner) {
  client reader{bounded(it.connection())};
  restore_progress shown(it);
  // A signal must not leave the restored store behind.
  const interrupt on_signal([&] {
    shown.cancel();
    reader.cancel();
    it.client().cancel();
  });
  try {
    backup_restorer from{it, shown, it.flags().text("from")};
    const auto moment = find_in_backup(it, from);
    const auto now = it.client().call(probe_request(ranges.front().key)).header();
    const auto match = match_history(it, moment, now);
    if (match == history_match::other)
      reject_history(it, moment, now.cluster_id());
    const scratch_store store{from, moment};
    shown.hide();
    if (match == history_match::unknown && !check_keys(it, ranges, store, moment, reader))
      reject_history(it, moment, now.cluster_id());
    for (const auto& range : ranges) {
      const auto pages = store.pages(range);
      const auto next_page = [&](pb::RangeResponse& page) {
        shown.check_canceled();
        return pages(page);
      };
      planner.plan_difference(range, next_page, reader);
    }
  } catch (...) {
    if (shown.canceled())
      throw command_failed(exit_interrupted, "interrupted; nothing was written");
    rethrow_restore_error();
  }
}

} // namespace troupe::ctl
