#include "apps/troupectl/undo/history_match.hpp"

#include "apps/troupectl/changes/change_source.hpp"
#include "apps/troupectl/transfer/range_difference.hpp"

namespace troupe::ctl {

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

} // namespace troupe::ctl
