#include "actors/sim/scenario/liveness_check.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

namespace troupe::sim {

void liveness_check::run_until(sim_time end) {
  const auto now = cluster_.now();
  if (now >= end)
    return;
  const auto before = std::exchange(progress_, {});
  auto connected_before = std::exchange(connected_since_, {});
  checked_at_ = now;
  for (const auto& members : healthy_majorities()) {
    // One member of a pair has no quorum before it has taken the lock.
    const auto* first = cluster_.node(members.front()).role().state;
    const bool awaits_lock = members.size() == 1 && first != nullptr
                             && first->witness().peer() != member_id{}
                             && !first->witness().is_alone();
    const auto slow_write = slowest_write(members);
    if (!awaits_lock && slow_write == sim_time{0}
        && std::ranges::count(members, cluster_.leader()) != 0)
      for (const auto number : members)
        connected_since_[number] = connected_before.try_emplace(number, now).first->second;
    progress next{.at = now};
    for (const auto number : members)
      next.revision = std::max(next.revision, cluster_.node(number).data().store->revision());
    // A pair runs at the pace of its slower store, and that pace may go to entries without a
    // revision, such as those of leases.
    for (node_number other = 1; awaits_lock && other <= cluster_.size(); ++other)
      if (const auto& peer = cluster_.node(other);
          peer.is_up() && peer.id() == first->witness().peer() && now < peer.slow_store.until)
        next.applied = first->applied_index();
    if (const auto found = before.find(members); found != before.end()
                                                 && found->second.revision == next.revision
                                                 && next.applied <= found->second.applied)
      next = found->second;
    next.slow_write = std::max(next.slow_write, slow_write);
    progress_[members] = next;
    check(members, next);
  }
  cluster_.stage().after(std::chrono::milliseconds{50}, [this, end] { run_until(end); });
}

sim_time liveness_check::connected_for(node_number member) const {
  // A member refuses calls as soon as a leader has appended its removal.
  for (node_number number = 1; number <= cluster_.size(); ++number)
    if (const auto* state =
          cluster_.node(number).is_up() ? cluster_.node(number).role().state : nullptr;
        state != nullptr && state->membership().what.removed.contains(cluster_.node(member).id()))
      return sim_time{0};
  const auto found = connected_since_.find(member);
  return found == connected_since_.end() ? sim_time{0} : checked_at_ - found->second;
}

std::vector<liveness_check::majority> liveness_check::healthy_majorities() {
  if (cluster_.is_spoiled_pair() && cluster_.has_corrupt_alarm())
    return {};
  std::vector<majority> groups{{}};
  for (node_number number = 1; number <= cluster_.size(); ++number) {
    if (!cluster_.is_healthy(number))
      continue;
    for (auto group : std::vector{groups})
      if (std::ranges::all_of(group,
                              [&](auto peer) { return cluster_.is_healthy(number, peer); })) {
        group.push_back(number);
        groups.push_back(std::move(group));
      }
  }
  std::erase_if(groups, [&](const majority& group) {
    const auto takes_part = [&](member_id id) {
      return std::ranges::any_of(group, [&](auto each) { return cluster_.node(each).id() == id; });
    };
    // During a membership change the members' configurations differ.
    return !cluster_.is_quorum(cluster_.oracle().members(), takes_part, true)
           || std::ranges::any_of(group, [&](auto each) {
                const auto* state = cluster_.node(each).role().state;
                return state != nullptr
                       && !cluster_.is_quorum(state->membership().what, takes_part, true);
              });
  });
  return groups;
}

sim_time liveness_check::slowest_write(const majority& members) const {
  sim_time result{0};
  for (const auto number : members)
    if (const auto& slow = cluster_.node(number).slow_log; cluster_.now() < slow.until)
      result = std::max(result, slow.each);
  return result;
}

void liveness_check::check(const majority& members, const progress& last) {
  // Enough for a split vote, a second election and a commit, each behind an earlier write.
  const auto bound = std::chrono::seconds{5} + (16 * last.slow_write);
  const auto stalled_for = cluster_.now() - last.at;
  if (stalled_for > bound)
    return cluster_.report(fmt::format("the healthy majority n{} applies no write for {} s",
                                       fmt::join(members, ", n"), bound / std::chrono::seconds{1}));
  // All other clients may be waiting for a faulty member.
  if (stalled_for > sim_time{0} && !std::exchange(writing_, true))
    clients_.put_once(members[writes_++ % members.size()], [this](bool) { writing_ = false; });
}

} // namespace troupe::sim
