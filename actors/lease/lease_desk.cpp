#include "actors/lease/lease_desk.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::lease {

namespace {

/// In place of a time: what was forwarded came back unanswered.
constexpr auto refused = time_point::min();

} // namespace

lease_desk::lease_desk(lease_core& core, const lease_identity& self, const desk_limits& limits)
    : core_(core), self_(self), limits_(limits) {}

// -- questions come

std::uint64_t lease_desk::ask(lease_question::what kind, lease_id lease, time_point now) {
  auto number = ++last_number_;
  note_renewal(kind, lease, now);
  route(questions_.emplace(own(number), question{kind, lease, {}, {}}).first);
  return number;
}

void lease_desk::note_renewal(lease_question::what kind, lease_id lease, time_point now) {
  if (kind == lease_question::what::renew)
    core_.await_renewal(lease, now);
}

void lease_desk::forget(std::uint64_t number) {
  if (auto which = questions_.find(own(number)); which != questions_.end())
    erase(which);
}

void lease_desk::on(const forward_lease& letter, time_point now) {
  for (const auto& asked : letter.questions) {
    asker who{letter.from, letter.boot, asked.number};
    if (is_own(who) || questions_.contains(who))
      continue;
    if (foreign_ >= limits_.max_foreign) {
      replies_[{who.member, who.boot}].push_back({who.number, errc::too_many_requests});
      continue;
    }
    ++foreign_;
    note_renewal(asked.kind, asked.lease, now);
    route(questions_.emplace(who, question{asked.kind, asked.lease, {}, now}).first);
  }
}

/// @post a question of another member is refused unless this one leads.
void lease_desk::route(table::iterator which) {
  auto& [who, asked] = *which;
  if (leads()) {
    enter(which);
  } else if (is_own(who)) {
    asked.at = stage::waiting;
    waiting_.push_back(who);
  } else {
    answer(which, {who.number, errc::not_leader});
  }
}

void lease_desk::enter(table::iterator which) {
  which->second.at = stage::at_barrier;
  const bool renews = which->second.kind == lease_question::what::renew;
  (renews ? renewals_at_barrier_ : at_barrier_).emplace_back(barrier_.enter(), which->first);
}

void lease_desk::on(const raft_status& status) {
  bool moved =
    status.role != status_.role || status.leader != status_.leader || status.term != status_.term;
  status_ = status;
  if (moved)
    route_all_anew();
}

void lease_desk::route_all_anew() {
  barrier_.resume();
  waiting_.clear();
  at_barrier_.clear();
  renewals_at_barrier_.clear();
  settling_.clear();
  forwarded_.clear();
  for (auto which = questions_.begin(); which != questions_.end();) {
    auto next = std::next(which);
    route(which);
    which = next;
  }
}

// -- where this member leads

void lease_desk::on_applied(log_index applied) {
  applied_ = std::max(applied_, applied);
  barrier_.on_applied(applied);
}

void lease_desk::take_passed(ticket_queue& queue, std::uint64_t last_ticket, time_point now) {
  for (; !queue.empty() && queue.front().first <= last_ticket; queue.pop_front())
    if (auto which = questions_.find(queue.front().second); which != questions_.end()) {
      which->second.committed = core_.backlog().committed().index;
      decide(which, now);
    }
}

/// @pre it has passed the barrier.
///
/// The leader that confirmed the round still led after the request arrived, and the core has seen
/// an entry of that term. So the core cannot act as the leader of an earlier term.
void lease_desk::decide(table::iterator which, time_point now) {
  const auto& [who, asked] = *which;
  if (core_.leads() && asked.kind == lease_question::what::time_to_live) {
    auto found = core_.find(asked.lease, now);
    auto view = found.value_or(lease_view{0, -1});
    return answer(which, {who.number, errc::none, view.remaining_seconds, view.granted_seconds});
  }
  lease_answer renewed{.number = who.number};
  if (asked.kind == lease_question::what::renew
      && core_.renew(asked.lease, now, renewed.ttl_seconds, asked.committed) != renewal::wait)
    return answer(which, renewed);
  which->second.at = stage::settling;
  settling_.emplace(asked.lease, who);
}

void lease_desk::on_decided(const lease_output& decided, time_point now) {
  std::vector<asker> who;
  if (decided.promoted) {
    for (const auto& [lease, each] : settling_)
      who.push_back(each);
  } else if (!settling_.empty()) {
    for (auto lease : decided.settled)
      for (auto x = settling_.lower_bound({lease, asker{}});
           x != settling_.end() && x->first == lease; ++x)
        who.push_back(x->second);
  }
  settle(who, now);
}

void lease_desk::settle(const std::vector<asker>& who, time_point now) {
  for (const auto& each : who)
    if (auto which = questions_.find(each); which != questions_.end()) {
      settling_.erase({which->second.lease, each});
      decide(which, now);
    }
}

void lease_desk::answer(table::iterator which, lease_answer what) {
  const auto& who = which->first;
  if (is_own(who))
    answers_.push_back({what, applied_});
  else
    replies_[{who.member, who.boot}].push_back(what);
  erase(which);
}

lease_desk::table::iterator lease_desk::erase(table::iterator which) {
  const auto& [who, asked] = *which;
  if (asked.kind == lease_question::what::renew)
    core_.release_renewal(asked.lease);
  if (asked.at == stage::settling)
    settling_.erase({asked.lease, who});
  if (asked.at == stage::forwarded)
    forwarded_.erase(who.number);
  if (!is_own(who))
    --foreign_;
  return questions_.erase(which);
}

// -- where another member leads

void lease_desk::on(const forward_lease_reply& letter) {
  if (letter.boot != self_.boot)
    return;
  for (const auto& each : letter.answers) {
    auto which = questions_.find(own(each.number));
    // What was refused is asked again, at the next tick but not before.
    if (which == questions_.end() || which->second.at != stage::forwarded)
      continue;
    if (each.error != errc::none) {
      which->second.since = refused;
      continue;
    }
    answers_.push_back({each, letter.index});
    erase(which);
  }
}

void lease_desk::forward_waiting(time_point now, output& out) {
  if (leads() || status_.leader == member_id{})
    return;
  forward_lease letter{self_.member, self_.boot, {}};
  auto post = [&] {
    if (!letter.questions.empty())
      out.letters.push_back({status_.leader, letter});
    letter.questions.clear();
  };
  for (; !waiting_.empty() && forwarded_.size() < limits_.max_forwarded; waiting_.pop_front()) {
    auto which = questions_.find(waiting_.front());
    if (which == questions_.end() || which->second.at != stage::waiting)
      continue;
    auto& [who, asked] = *which;
    asked.at = stage::forwarded;
    asked.since = now;
    forwarded_.insert(who.number);
    letter.questions.push_back({who.number, asked.kind, asked.lease});
    if (letter.questions.size() >= limits_.questions_per_letter)
      post();
  }
  post();
}

// -- time, and what a step ends with

void lease_desk::on_tick(time_point now) {
  barrier_.on_tick(now, limits_.round_retry);
  ask_again(now);
  drop_stale_places();
  if (now < next_look_)
    return;
  next_look_ = now + limits_.foreign_timeout / 4;
  drop_abandoned(now);
}

/// Those keep their place in front of what was not asked yet.
void lease_desk::ask_again(time_point now) {
  std::vector<std::uint64_t> again;
  for (auto number : forwarded_) {
    auto since = questions_.at(own(number)).since;
    if (since == refused || now - since >= limits_.retry_after)
      again.push_back(number);
  }
  for (auto number = again.rbegin(); number != again.rend(); ++number) {
    forwarded_.erase(*number);
    questions_.at(own(*number)).at = stage::waiting;
    waiting_.push_front(own(*number));
  }
}

/// Without a leader nobody's turn comes, and those that gave up must not pile up.
void lease_desk::drop_stale_places() {
  const auto most = 2 * questions_.size() + 1024;
  auto stands_at = [this](const asker& who, stage where) {
    auto which = questions_.find(who);
    return which != questions_.end() && which->second.at == where;
  };
  if (waiting_.size() > most)
    std::erase_if(waiting_, [&](const asker& who) { return !stands_at(who, stage::waiting); });
  for (auto* queue : {&renewals_at_barrier_, &at_barrier_})
    if (queue->size() > most)
      std::erase_if(*queue,
                    [&](const auto& place) { return !stands_at(place.second, stage::at_barrier); });
}

void lease_desk::drop_abandoned(time_point now) {
  for (auto which = questions_.begin(); which != questions_.end();) {
    bool abandoned = !is_own(which->first) && now - which->second.since >= limits_.foreign_timeout;
    which = abandoned ? erase(which) : std::next(which);
  }
}

void lease_desk::finish(time_point now, output& out) {
  take_passed(renewals_at_barrier_, barrier_.confirmed_upto(core_.backlog().committed().index),
              now);
  take_passed(at_barrier_, barrier_.passed(), now);
  forward_waiting(now, out);
  post_replies(out);
  std::ranges::move(answers_, std::back_inserter(out.answers));
  answers_.clear();
  if (auto round = barrier_.next_round(now))
    out.to_confirm = round;
}

void lease_desk::post_replies(output& out) {
  for (auto& [whom, answers] : replies_)
    for (std::size_t first = 0; first < answers.size(); first += limits_.questions_per_letter) {
      auto begin = answers.begin() + static_cast<std::ptrdiff_t>(first);
      auto count = std::min(limits_.questions_per_letter, answers.size() - first);
      forward_lease_reply letter{
        whom.second, {begin, begin + static_cast<std::ptrdiff_t>(count)}, applied_};
      out.letters.push_back({whom.first, std::move(letter)});
    }
  replies_.clear();
}

} // namespace troupe::lease
