#include "actors/apply/compare/comparison_core.hpp"

#include "messages/feature_commands.hpp"

#include <algorithm>
#include <utility>

namespace troupe::compare {

void comparison_core::wait_for_state(bool may_reopen) {
  done_ = true;
  if (may_reopen)
    ticks_without_source_ = 0;
}

std::vector<member_id> comparison_core::sources() const {
  std::vector<member_id> result;
  if (leader_ != member_id{} && leader_ != self_)
    result.push_back(leader_);
  for (const auto& [member, ticks] : silence_)
    if (member != leader_ && ticks <= limits_.company_ticks && !differing_.contains(member))
      result.push_back(member);
  return result;
}

void comparison_core::on(const configuration& members) {
  voters_ = raft::electorate_of(members);
  std::erase_if(silence_, [&](const auto& each) { return !members.contains(each.first); });
  std::erase_if(differing_, [&](member_id each) { return !members.contains(each); });
}

void comparison_core::on(const raft_status& status) {
  leader_ = status.leader;
}

void comparison_core::on(const applied& done) {
  alarm_raised_ = done.alarms.corrupt;
  if (!records_from_ && done.feature_level >= records_rehash_level)
    records_from_ = done.upto.index;
}

void comparison_core::on(const state_mark& own, comparison_output& out) {
  if (done_)
    return;
  // Also what was told before: it may have been lost, or came to one that has started since.
  out.to_tell.push_back(own);
  note(self_, own);
  if (auto found = points_.find(own.at); found != points_.end())
    judge(found->second, own.at, out);
}

void comparison_core::on(const state_mark_v1& theirs, comparison_output& out) {
  silence_[theirs.from] = 0;
  if (done_)
    return;
  note(theirs.from, theirs.mark);
  if (theirs.from == leader_)
    out.to_ask.push_back({theirs.mark.at});
  if (auto found = points_.find(theirs.mark.at); found != points_.end())
    judge(found->second, theirs.mark.at, out);
}

void comparison_core::on(const state_damaged& found, comparison_output& out) {
  if (done_)
    return;
  if (found.ended && is_alone()) {
    done_ = true;
    out.give_up = found.how;
  } else if (found.ended) {
    quarantine(found.how, true, out);
  } else if (!damage_) {
    damage_ = found.how;
    judge_wrong_keys(out);
  }
}

void comparison_core::on_tick(comparison_output& out) {
  for (auto& [member, ticks] : silence_)
    ++ticks;
  if (ticks_without_source_) {
    ticks_without_source_ = has_company() ? 0 : *ticks_without_source_ + 1;
    out.reopen = ticks_without_source_ == limits_.company_ticks;
  }
  if (done_)
    return;
  if (std::exchange(agrees_, false))
    out.trusted = ++agreed_ticks_ == limits_.trust_ticks;
  if (undecided_ && ++*undecided_ > limits_.patience_ticks)
    raise_alarm({}, out);
  if (damage_) {
    ++damage_ticks_;
    judge_wrong_keys(out);
  }
  if (leader_ == self_ && !done_)
    out.to_ask.push_back({});
}

void comparison_core::note(member_id whose, const state_mark& mark) {
  points_[mark.at][whose] = {mark.keys, mark.records};
  while (points_.size() > limits_.points)
    points_.erase(points_.begin());
}

std::optional<comparison_core::hash> comparison_core::majority_of(const point& marks) const {
  for (const auto& [member, candidate] : marks) {
    const bool agreed = raft::is_quorum(voters_, [&, &wanted = candidate](member_id voter) {
      const auto found = marks.find(voter);
      return found != marks.end() && found->second == wanted;
    });
    if (agreed)
      return candidate;
  }
  return std::nullopt;
}

void comparison_core::judge(point marks, entry_id at, comparison_output& out) {
  if (!records_from_ || at.index < *records_from_)
    for (auto& [member, hash] : marks)
      hash.second = 0;
  const auto own = marks.find(self_);
  if (own == marks.end())
    return;
  if (const auto right = majority_of(marks)) {
    undecided_.reset();
    if (own->second != *right)
      return quarantine("state hash mismatch with the majority at index "
                          + std::to_string(at.index.value),
                        false, out);
    agrees_ = true;
    for (const auto& [member, hash] : marks)
      if (hash == *right)
        differing_.erase(member);
      else if (differing_.insert(member).second)
        out.others_differ.push_back(member);
    return;
  }
  if (std::ranges::all_of(marks, [&](const auto& each) { return each.second == own->second; }))
    return;
  if (!undecided_)
    undecided_ = 0;
  auto has_spoken = [&](member_id voter) { return marks.contains(voter); };
  if (std::ranges::all_of(voters_.incoming, has_spoken)
      && std::ranges::all_of(voters_.outgoing, has_spoken))
    raise_alarm({}, out);
}

bool comparison_core::has_company() const {
  return std::ranges::any_of(silence_, [this](const auto& each) {
    return each.second <= limits_.company_ticks && voters_.contains(each.first)
           && !differing_.contains(each.first);
  });
}

bool comparison_core::is_alone() const {
  return !expects_peers_
         && std::ranges::all_of(voters_.incoming, [this](auto id) { return id == self_; });
}

void comparison_core::judge_wrong_keys(comparison_output& out) {
  if (has_company())
    quarantine(damage_.value_or(""), false, out);
  else if (is_alone() || damage_ticks_ >= limits_.company_ticks)
    raise_alarm(self_, out);
}

void comparison_core::quarantine(std::string why, bool may_reopen, comparison_output& out) {
  done_ = true;
  out.may_reopen = may_reopen;
  out.quarantine = std::move(why);
}

// One is enough to propose it: the leader, or whoever alone knows.
void comparison_core::raise_alarm(member_id whose, comparison_output& out) const {
  if (!alarm_raised_ && (leader_ == self_ || whose == self_))
    out.alarm = whose;
}

} // namespace troupe::compare
