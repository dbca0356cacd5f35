#include "actors/sim/cluster/raft_oracle.hpp"

#include "actors/sim/cluster/letters.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <variant>

namespace troupe::sim {

namespace {

std::string show(member_id id) {
  return "member " + std::to_string(id.value);
}

/// @param what makes the text, which costs more than the fact.
template <class What>
void demand(bool fact, const What& what) {
  if (!fact)
    throw violation{what()};
}

std::uint64_t digest_of(const entry& x) {
  auto mix = [](std::uint64_t a, std::uint64_t b) { return (a ^ b) * 0x9e3779b97f4a7c15; };
  auto result = mix(static_cast<std::uint64_t>(x.kind), x.origin.member.value);
  result = mix(mix(result, x.origin.boot.value), x.origin.counter);
  return mix(result, std::hash<std::string_view>{}(x.payload.view()));
}

/// Whether the log on disk has, or had, this entry.
bool on_disk(const storage::raft_log& disk, entry_id id) {
  return disk.before_first().index > id.index || disk.term_of(id.index) == id.term;
}

} // namespace

raft::electorate with_lock(raft::electorate voters, member_id holder) {
  auto& pair = voters.outgoing.empty() ? voters.incoming : voters.outgoing;
  if (pair.size() == 2 && std::ranges::binary_search(pair, holder))
    pair = {holder};
  return voters;
}

void raft_oracle::started(member_id id, const raft::recovered_state& found) {
  auto& member = members_[id];
  const auto before = std::exchange(member, {});
  ++seen_.restarts;
  member.applied = found.applied;
  member.term = found.hard.term;
  const raft::log_view log{found.before_first, found.entries};
  const auto& promised = promises_[id];
  demand(found.hard.term >= promised.term,
         [&] { return show(id) + " forgot a term over a restart"; });
  if (found.hard.term == promised.term && promised.vote != member_id{})
    demand(found.hard.voted_for == promised.vote,
           [&] { return show(id) + " forgot its vote over a restart"; });
  // A newer leader may have replaced what an older one was told of.
  if (found.hard.term == promised.acked_in && promised.acked.index > log.before_first().index
      && !(found.tail.was_synced() && promised.acked <= found.tail.last()))
    demand(log.holds(promised.acked),
           [&] { return show(id) + " forgot entry " + show(promised.acked) + " over a restart"; });
  check_log(member, log);
  // What a leader committed with its last step the others show; here there are none.
  const auto& [voters, outgoing] = before.voters;
  if (before.role == raft_role::leader && voters == std::vector{id}
      && (outgoing.empty() || outgoing == voters)) {
    const auto last = std::min(found.applied.index, log.last().index);
    take_commits(log, before.commit, last, found.hard.term);
    decided(found.applied.index);
  }
}

void raft_oracle::stepped(member_id id, const raft::replica& state, raft_role role) {
  auto& member = members_[id];
  demand(state.term() >= member.term, [&] { return show(id) + ": its term falls"; });
  const auto replaced = seen_.overwritten;
  const auto length = member.log.size();
  check_log(member, state.log());
  if (role == raft_role::leader && member.role == role && member.term == state.term())
    demand(seen_.overwritten == replaced && member.log.size() >= length, [&] {
      return show(id) + " leads and takes entries out of its own log (leader append-only)";
    });
  const auto committed = member.commit;
  check_commit(member, state);
  // A leader decides what is committed, by an entry of its own term (paper 5.4.2).
  if (role == raft_role::leader || member.role == raft_role::leader)
    decided(state.commit_index());
  demand(state.commit_index() <= decided_, [&] {
    return show(id) + " takes " + std::to_string(state.commit_index().value)
           + " for committed, which no leader has committed";
  });
  bool elected =
    role == raft_role::leader && (member.role != raft_role::leader || member.term != state.term());
  const auto holder = check_lock(id, state);
  if (role == raft_role::leader) {
    auto voters = with_lock(state.membership().voters, holder);
    if (!elected && state.commit_index() > committed)
      check_quorum(id, member, state, voters);
    member.voters = std::move(voters);
  }
  member.role = role;
  member.term = state.term();
  if (elected)
    check_leader(id, state);
}

member_id raft_oracle::check_lock(member_id id, const raft::replica& state) {
  auto& lock = locks_[state.membership().what.witness_epoch];
  if (state.witness().is_alone()) {
    demand(lock.holder == id, [&] { return show(id) + " acts alone without the witness's lock"; });
    lock.left_behind = state.witness().peer();
    lock.commit = state.commit_index();
  }
  return lock.holder == id ? id : member_id{};
}

void raft_oracle::witnessed(const witness_record& record) {
  auto& lock = locks_[record.epoch];
  lock.holder = record.holder;
  demand(lock.holder != member_id{} || members_[lock.left_behind].log.size() >= lock.commit.value,
         [&] {
           return "the witness's lock is free while " + show(lock.left_behind)
                  + " lacks the committed entry " + std::to_string(lock.commit.value);
         });
}

// Log matching (figure 3): one entry per term and index, and the entry before it is the same in
// every log that holds it.
void raft_oracle::check_log(observed& by, const raft::log_view& log) {
  const auto last = log.last().index;
  const auto first = log.before_first().index + 1;
  if (by.log.size() == last.value && (last < first || by.log.back() == log.last().term))
    return;
  auto i = last;
  for (; i >= first; i = i - 1) {
    const auto& next = log.at(i);
    if (i.value <= by.log.size() && by.log[i.value - 1] == next.id.term)
      break;
    seen_.overwritten += i.value <= by.log.size() ? 1 : 0;
    auto digest = digest_of(next);
    auto& known = entries_.try_emplace(next.id, known_entry{digest, {}}).first->second;
    demand(known.digest == digest,
           [&] { return "two entries are " + show(next.id) + " (log matching)"; });
    auto before = i == first ? log.before_first() : log.at(i - 1).id;
    if (!known.before)
      known.before = before;
    demand(*known.before == before, [&] {
      return "before " + show(next.id) + " stands " + show(before) + " here and "
             + show(*known.before) + " elsewhere (log matching)";
    });
  }
  by.log.resize(last.value);
  for (i = i + 1; i <= last; i = i + 1)
    by.log[i.value - 1] = log.at(i).id.term;
}

void raft_oracle::check_commit(observed& by, const raft::replica& state) {
  const auto& log = state.log();
  demand(state.commit_index() >= by.commit, [&] { return std::string{"a commit index falls"}; });
  take_commits(log, by.commit, state.commit_index(), state.term());
  by.commit = state.commit_index();
  commit_ = std::max(commit_, by.commit);
}

void raft_oracle::take_commits(const raft::log_view& log, log_index after, log_index last,
                               term_t seen_in) {
  for (auto i = std::max(log.before_first().index, after) + 1; i <= last; i = i + 1) {
    const auto& what = log.at(i);
    auto [known, is_new] = committed_.try_emplace(i, fate{what.id, seen_in});
    demand(known->second.id == what.id, [&] {
      return show(what.id) + " is committed where " + show(known->second.id)
             + " was (state machine safety)";
    });
    known->second.seen_in = std::min(known->second.seen_in, seen_in);
    if (is_new)
      note_commit(what);
  }
}

void raft_oracle::note_commit(const entry& what) {
  ++seen_.committed;
  const auto& origin = what.origin;
  if (origin.counter != 0)
    demand(origins_.insert({{origin.member, origin.boot}, origin.counter}).second,
           [&] { return "the proposal in " + show(what.id) + " was committed before"; });
  for (const auto& listener : on_commit)
    listener(what);
  if (auto claim = claims_.extract(what.id.index); !claim.empty())
    demand(claim.mapped().first == what.id, [&] {
      return show(claim.mapped().second) + " has applied " + show(claim.mapped().first) + " where "
             + show(what.id) + " is committed (state machine safety)";
    });
  // A member that looks back further than the others shows older ones later.
  if (what.kind != entry_kind::configuration || what.id.index < configured_at_)
    return;
  configured_at_ = what.id.index;
  configuration_ = decode_configuration(what.payload).value();
  ++seen_.configurations;
  seen_.joint += configuration_.is_joint() ? 1 : 0;
}

// The configuration in force decides: that from before the step, or one that the step brought.
void raft_oracle::check_quorum(member_id id, const observed& by, const raft::replica& state,
                               const raft::electorate& voters) const {
  auto has = [&](member_id voter) {
    const auto known = acknowledged_.find({state.term(), voter});
    return voter == id ? state.durable_index() >= state.commit_index()
                       : known != acknowledged_.end() && known->second >= state.commit_index();
  };
  auto agrees = [&](const std::vector<member_id>& half) {
    return half.empty() || 2 * std::ranges::count_if(half, has) > std::ssize(half);
  };
  demand((agrees(by.voters.incoming) && agrees(by.voters.outgoing))
           || (agrees(voters.incoming) && agrees(voters.outgoing)),
         [&] {
           return show(id) + " commits " + std::to_string(state.commit_index().value)
                  + ", which no majority has acknowledged";
         });
}

void raft_oracle::check_leader(member_id id, const raft::replica& state) {
  ++seen_.elections;
  const auto term = state.term();
  auto leader = leaders_.try_emplace(term, id).first->second;
  demand(leader == id, [&] {
    return show(leader) + " and " + show(id) + " both lead term " + std::to_string(term.value)
           + " (election safety)";
  });
  for (const auto& [index, fate] : committed_)
    if (fate.seen_in < term && index > state.log().before_first().index)
      demand(state.log().holds(fate.id), [&] {
        return show(id) + " leads term " + std::to_string(term.value) + " without the committed "
               + show(fate.id) + " (leader completeness)";
      });
}

void raft_oracle::sent(member_id from, const storage::raft_log& disk, member_id to,
                       const raft::peer_message& message) {
  const auto& hard = disk.state();
  auto& promised = promises_[from];
  auto vote = [&](term_t term, member_id whom) {
    demand(hard.term > term || (hard.term == term && hard.voted_for == whom),
           [&] { return show(from) + " tells of a vote that is not on its disk"; });
    auto known = votes_.try_emplace({term, from}, whom).first->second;
    demand(known == whom,
           [&] { return show(from) + " votes twice in term " + std::to_string(term.value); });
    if (term > promised.term || (term == promised.term && promised.vote == member_id{}))
      promised = {
        .term = term, .vote = whom, .acked = promised.acked, .acked_in = promised.acked_in};
  };
  if (const auto* request = std::get_if<request_vote>(&message)) {
    if (!request->pre)
      vote(request->term, from);
  } else if (const auto* reply = std::get_if<request_vote_reply>(&message)) {
    if (reply->pre)
      return; // changes nothing and promises nothing (thesis 9.6)
    demand(hard.term >= reply->term,
           [&] { return show(from) + " tells of a term that is not on its disk"; });
    if (reply->granted)
      vote(reply->term, to);
  } else if (const auto* reply = std::get_if<append_reply>(&message)) {
    demand(hard.term >= reply->term,
           [&] { return show(from) + " tells of a term that is not on its disk"; });
    if (!reply->success)
      return;
    auto& match = acknowledged_[{reply->term, from}];
    match = std::max(match, reply->match);
    if (hard.term != reply->term)
      return;
    demand(disk.last().index >= reply->match, [&] {
      return show(from) + " acknowledges entry " + std::to_string(reply->match.value)
             + " that is not on its disk";
    });
    auto term = disk.term_of(reply->match);
    if (term && (reply->term > promised.acked_in || reply->match > promised.acked.index)) {
      promised.acked = {*term, reply->match};
      promised.acked_in = reply->term;
    }
  }
}

void raft_oracle::applied(member_id id, const storage::raft_log& disk, entry_id upto,
                          bool role_seen) {
  auto& member = members_[id];
  if (upto == member.applied)
    return;
  demand(upto.index > member.applied.index,
         [&] { return show(id) + ": what is applied goes back"; });
  const auto known = committed_.find(upto.index);
  demand(known != committed_.end() || !role_seen,
         [&] { return show(id) + " applies " + show(upto) + ", which is not committed"; });
  const auto committed = known != committed_.end()
                           ? known->second.id
                           : claims_.try_emplace(upto.index, upto, id).first->second.first;
  demand(committed == upto, [&] {
    return show(id) + " applies " + show(upto) + " where " + show(committed)
           + " is committed (state machine safety)";
  });
  demand(on_disk(disk, upto),
         [&] { return show(id) + ": its state runs ahead of its own log at " + show(upto); });
  member.applied = upto;
}

void raft_oracle::settled() const {
  for (const auto& [index, claim] : claims_)
    demand(false, [&] {
      return show(claim.second) + " has applied " + show(claim.first)
             + ", which was never committed";
    });
}

} // namespace troupe::sim
