#include "apps/troupectl/migrate/fence.hpp"

#include "apps/troupectl/command_line/exit.hpp"

#include <algorithm>

namespace troupe::ctl {

etcd_fence::etcd_fence(migration_markers markers, alarm_set alarms)
    : markers_(std::move(markers)), alarms_(std::move(alarms)) {}

std::vector<std::uint64_t> etcd_fence::read_markers() const {
  auto ids = alarms_.list();
  // On etcd 3.4 and 3.5, raising or clearing NOSPACE lets writes pass the fence.
  if (!std::ranges::all_of(ids, [this](std::uint64_t id) { return markers_.contains(id); }))
    throw command_failed(exit_error, "etcd has an alarm that this migration did not raise; see "
                                     "'troupectl alarm list', and resolve it first");
  return ids;
}

bool etcd_fence::is_raised() const {
  return !read_markers().empty();
}

void etcd_fence::raise() {
  alarms_.set(markers_.own(stage::fenced), true);
}

void etcd_fence::vote(std::string_view state) {
  vote_ = markers_.own(stage::verified, state);
  alarms_.set(vote_, true);
}

std::string etcd_fence::missing_votes() const {
  const auto ids = read_markers();
  if (std::ranges::count(ids, markers_.own(stage::fenced)) == 0)
    throw command_failed(exit_error, "the fence was lifted, by an operator or because the "
                                     "migration of another member failed");
  const auto votes = markers_.compare(ids, vote_);
  if (!votes.different.empty())
    throw command_failed(exit_error, "the final state differs from that of " + votes.different);
  return votes.missing;
}

void etcd_fence::commit() {
  alarms_.set(markers_.own(stage::committed), true);
  if (const auto names = missing_votes(); !names.empty())
    throw command_failed(exit_error, "the migration of " + names + " failed");
}

bool etcd_fence::lift() {
  if (vote_ != 0) {
    alarms_.set(vote_, false);
    alarms_.set(markers_.own(stage::committed), false);
  }
  auto ids = alarms_.list();
  std::erase_if(ids, [this](std::uint64_t id) { return !markers_.contains(id); });
  if (std::ranges::count(ids, stage::committed, &migration_markers::stage_of) > 0)
    return false;
  for (const auto id : ids)
    alarms_.set(id, false);
  return true;
}

} // namespace troupe::ctl
