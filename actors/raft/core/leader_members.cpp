// The part of leader_core that deals with who the members are: changes of the configuration,
// handing over, links, and those who need what is not in memory any more.
#include "actors/raft/core/config_change.hpp"
#include "actors/raft/core/leader_core.hpp"
#include "messages/bootstrap_record.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace troupe::raft {

namespace {

constexpr log_index behind_everything{~std::uint64_t{0}};

/// More are refused.
constexpr std::size_t max_waiting_changes = 16;

/// With etcd's election timeout, a second, it is a minute: so long may a member be silent that has
/// taken a snapshot, before it has to take another.
constexpr std::uint64_t patience_timeouts = 60;

} // namespace

// --- configurations

void leader_core::take_change(const proposal& change, const entry_origin& origin, output& step) {
  auto wanted = change.kind == entry_kind::configuration
                  ? decode_configuration_change(change.payload)
                  : std::nullopt;
  if (!wanted || changes_.size() >= max_waiting_changes)
    return turn_down(origin, {origin.counter},
                     wanted ? errc::too_many_requests : errc::malformed_message, step);
  // Repeated announcements must not fill the queue.
  if (wanted->steps.front().kind == configuration_step::what::announce_priority
      && std::ranges::count(changes_, *wanted, &waiting_change::change) > 0)
    return;
  changes_.push_back({std::move(*wanted), origin});
  begin_waiting_change(step);
}

// One at a time, and none before an entry of our own term is committed: else two leaders could
// decide by majorities that share nobody (checklist 27).
bool leader_core::may_change() const {
  const auto& now = state_.membership();
  return !transfer_.is_active() && !now.what.is_joint() && now.at <= state_.applied_index()
         && has_committed_in_term();
}

void leader_core::begin_waiting_change(output& step) {
  while (!changes_.empty() && may_change()) {
    const auto next = std::move(changes_.front());
    changes_.pop_front();
    if (const auto why = begin_change(next.change, next.origin); why != errc::none) {
      turn_down(next.origin, {next.origin.counter}, why, step);
      step.rejected_changes.push_back({next.change.steps.front(), why});
      continue;
    }
    for (auto& [id, follower] : followers_)
      replicate_to(id, follower, step);
  }
}

void leader_core::record_bootstrap_id(output& step) {
  const auto& now = state_.membership().what;
  const auto drawn = state_.config().drawn_bootstrap_id;
  if (drawn && !bootstrap_id_of(now) && may_change())
    amend_configuration(with_bootstrap_id(now, drawn), step);
}

void leader_core::amend_configuration(const configuration& next, output& step) {
  append_to_log(entry_kind::configuration, {self_, state_.hard().boot, 0}, encode(next));
  for (auto& [id, follower] : followers_)
    replicate_to(id, follower, step);
}

bool leader_core::has_caught_up(const progress& follower) const {
  // The lag takes two ticks to measure.
  return keeps_up(follower)
         || (is_responsive(follower) && follower.match_index >= state_.commit_index());
}

void leader_core::promote_who_caught_up(output& step) {
  if (!may_change())
    return;
  for (const auto& [id, member] : state_.membership().what.members) {
    const auto found = followers_.find(id);
    if (!member.awaits_vote || found == followers_.end() || !has_caught_up(found->second))
      continue;
    const configuration_change change{{{configuration_step::what::promote, id, {}, {}}}};
    if (begin_change(change, {self_, state_.hard().boot, 0}) != errc::none)
      continue;
    for (auto& [other, follower] : followers_)
      replicate_to(other, follower, step);
    return;
  }
}

errc leader_core::begin_change(const configuration_change& change, const entry_origin& origin) {
  const auto last = state_.log().last().index;
  auto conditions = conditions_of_change();
  for (auto id : change.started)
    if (auto known = conditions.health.find(id); known != conditions.health.end())
      known->second.started = true;
  auto judged = judge_change(state_.membership().what, change, conditions);
  if (const auto* refusal = std::get_if<errc>(&judged))
    return *refusal;
  auto& next = std::get<configuration>(judged);
  // A member repeats the announcement of its priority until it has the entry.
  if (origin.counter == 0 && next == state_.membership().what)
    return errc::none;
  if (next.is_joint() && next.has_witness())
    joint_origin_ = origin;
  // The record then exists before the new voter is needed, which may fail at any moment.
  const bool starts_epoch = state_.config().has_witness && !state_.membership().what.has_witness()
                            && state_.is_only_voter() && !next.is_joint()
                            && next.voters().size() == 2;
  if (starts_epoch)
    lone_epoch_ = next.witness_epoch = {state_.term(), last + 1};
  append_to_log(entry_kind::configuration,
                joint_origin_ ? entry_origin{self_, state_.hard().boot, 0} : origin, encode(next));
  if (starts_epoch)
    state_.witness().on_epoch_started();
  // Who is new begins with the entry that names it.
  meet_followers(last + 1);
  return errc::none;
}

change_conditions leader_core::conditions_of_change() const {
  const auto last = state_.log().last().index;
  change_conditions conditions{.health = {},
                               .max_learners = state_.config().max_learners,
                               .strict = state_.config().strict_reconfig_check};
  for (const auto& [id, member] : state_.membership().what.members) {
    const auto found = followers_.find(id);
    if (id == self_)
      conditions.health[id] = {.started = true, .active = true, .match = last};
    else if (found != followers_.end())
      conditions.health[id] = {.started = found->second.has_answered || !member.name.empty(),
                               .active = found->second.has_answered && was_heard(found->second),
                               .match = found->second.match_index,
                               .has_caught_up = has_caught_up(found->second)};
  }
  return conditions;
}

void leader_core::meet_followers(log_index next) {
  const auto& now = state_.membership().what;
  auto meet = [&](const auto& members) {
    for (const auto& [id, member] : members) {
      if (id == self_)
        continue;
      auto [follower, is_new] = followers_.try_emplace(id, limits_);
      follower->second.leaving = false;
      if (is_new) {
        follower->second.next_index = next;
        follower->second.heard_at = now_;
      }
    }
  };
  meet(now.members);
  meet(now.outgoing);
  for (auto& [id, follower] : followers_)
    if (!now.contains(id) && !std::exchange(follower.leaving, true))
      follower.leaves_at = now_ + std::uint64_t{2} * state_.config().election_timeout_ticks;
}

void leader_core::drop_who_left() {
  const auto since = state_.membership().at;
  std::erase_if(followers_, [&](const auto& each) {
    const auto& follower = each.second;
    const bool knows = follower.match_index >= since && follower.commit_sent >= since;
    return follower.leaving && (knows || now_ >= follower.leaves_at);
  });
}

void leader_core::leave_joint_if_ready(output& step) {
  const auto& now = state_.membership();
  if (!now.what.is_joint() || now.at > state_.applied_index() || !has_committed_in_term())
    return;
  const auto origin =
    std::exchange(joint_origin_, std::nullopt).value_or(entry_origin{self_, state_.hard().boot, 0});
  append_to_log(entry_kind::configuration, origin, encode(leave_joint(now.what)));
  meet_followers(state_.log().last().index);
  for (auto& [id, follower] : followers_)
    replicate_to(id, follower, step);
}

bool leader_core::is_dismissed() const {
  return state_.membership().at <= state_.commit_index() && !state_.is_voter();
}

output leader_core::make_way(output step, std::string_view reason) {
  step = role_core::finish(std::move(step));
  // Whoever has most of the log need not wait for our silence (thesis 4.2.2).
  if (const auto next = view().best_successor(); next != member_id{})
    step.to_send_now.push_back({next, timeout_now{state_.term(), self_}});
  return end(std::move(step), false, false, reason);
}

// --- transfer (thesis 3.10)

output leader_core::on(const transfer_leadership& request) {
  output step;
  if (transfer_.start(view(), request, step) && request.to != member_id{}
      && state_.membership().what.has_priorities()) {
    auto next = state_.membership().what;
    next.pinned_leader = request.to;
    next.pinned_term = state_.term() + (request.to == self_ ? 0 : 1);
    amend_configuration(next, step);
  }
  transfer_.advance(view(), step);
  return finish(std::move(step));
}

output leader_core::on(const begin_stop& order) {
  output step;
  state_.on(order, stop_phase::announcing);
  update_witness(step);
  return finish(std::move(step));
}

output leader_core::on(const stop_notice_v1& notice) {
  output step;
  if (!notice.is_request)
    return finish(std::move(step));
  if (const auto found = followers_.find(notice.from); found != followers_.end()) {
    found->second.stopping_until = now_ + state_.config().election_timeout_ticks;
    state_.witness().refresh();
    update_witness(step);
    transfer_.advance(view(), step);
  }
  if (!state_.witness().is_writing())
    step.to_send_now.push_back({notice.from, stop_notice_v1{self_, false}});
  return finish(std::move(step));
}

output leader_core::on(const link_probe_v1& probe) {
  if (probe.hop + 1 == probe.route.size() && probe.hop > 1 && followers_.contains(probe.route[1]))
    if (const auto found = followers_.find(probe.route[0]); found != followers_.end())
      found->second.reaches_until[probe.route[1]] = now_ + state_.config().election_timeout_ticks;
  return role_core::on(probe);
}

// --- links

output leader_core::on(const link_lost& link) {
  output step;
  if (auto found = followers_.find(link.peer); found != followers_.end()) {
    found->second.is_disconnected = true;
    found->second.steady_for = 0;
    found->second.on_link_lost();
  }
  transfer_.advance(view(), step);
  return finish(std::move(step));
}

output leader_core::on(const link_found& link) {
  output step;
  if (auto found = followers_.find(link.peer); found != followers_.end()) {
    found->second.is_disconnected = false;
    found->second.stopping_until = 0;
    if (link.peer == state_.witness().peer())
      schedule_stamp();
    // Whatever kept it from taking a snapshot may be mended.
    found->second.snapshot_not_before = 0;
    found->second.on_heartbeat();
    step.to_send_now.push_back({link.peer, append_for(found->second)});
  }
  return finish(std::move(step));
}

// --- what is not in memory any more: from the disk, or else by a snapshot (thesis 5)

output leader_core::on(const log_read& found) {
  output step;
  const auto lagging = followers_.find(found.to);
  if (lagging == followers_.end() || !std::exchange(lagging->second.reading, false))
    return finish(std::move(step));
  auto& follower = lagging->second;
  // It may have told meanwhile that its log ends elsewhere; then others are read.
  if (lacks_entries_for(follower) && follower.may_send_entries()) {
    if (found.entries.empty() && follower.next_index <= found.before.index) {
      want_snapshot_for(found.to, follower, found.before.index, step);
      return finish(std::move(step));
    }
    if (!found.entries.empty() && follower.next_index == found.before.index + 1)
      step.to_send_now.push_back({found.to, append_of(follower, found.before, found.entries)});
  }
  replicate_to(found.to, follower, step);
  return finish(std::move(step));
}

output leader_core::on(const snapshot_result& result) {
  output step;
  auto found = followers_.find(result.to);
  if (found == followers_.end() || found->second.state != progress::mode::snapshot)
    return finish(std::move(step));
  auto& follower = found->second;
  if (result.installed && result.at.index <= state_.log().last().index) {
    follower.heard_at = now_;
    follower.awaited_until = now_ + patience_timeouts * state_.config().election_timeout_ticks;
    follower.on_snapshot_installed(result.at.index);
    replicate_to(result.to, follower, step);
  } else {
    follower.on_snapshot_failed(now_, state_.config().election_timeout_ticks);
  }
  return finish(std::move(step));
}

bool leader_core::lacks_entries_for(const progress& follower) const {
  return follower.next_index <= state_.log().before_first().index;
}

bool leader_core::may_catch_up(const progress& follower) const {
  return follower.has_answered && was_heard(follower) && now_ >= follower.snapshot_not_before;
}

void leader_core::read_for(member_id id, progress& follower, output& step) {
  if (follower.reading || !follower.may_send_entries() || !may_catch_up(follower))
    return;
  follower.reading = true;
  step.to_read.push_back({.to = id,
                          .after = follower.next_index - 1,
                          .upto = state_.log().before_first().index,
                          .max_bytes = append_bytes_for(follower)});
}

void leader_core::want_snapshot_for(member_id id, progress& follower, log_index log_begin,
                                    output& step) {
  if (follower.leaving || follower.state == progress::mode::snapshot || !may_catch_up(follower))
    return;
  // It may get one that was made for another member, who lags behind as well.
  auto kept = state_.applied_index();
  for (const auto& [other, getting] : followers_)
    if (getting.state == progress::mode::snapshot)
      kept = std::min(kept, getting.kept_behind);
  kept = std::max(kept, log_begin);
  follower.on_snapshot_wanted(kept);
  step.snapshots.push_back({id, kept});
}

log_index leader_core::kept_behind() const {
  auto result = behind_everything;
  for (const auto& [id, follower] : followers_) {
    // While it cannot take a snapshot, no entries are of use to it.
    if (follower.state == progress::mode::snapshot)
      result = std::min(result, follower.kept_behind);
    else if (((was_heard(follower) || state_.health().waits_for_log(id))
              && now_ >= follower.snapshot_not_before)
             || now_ < follower.awaited_until)
      result = std::min(result, follower.match_index);
  }
  return result;
}

} // namespace troupe::raft
