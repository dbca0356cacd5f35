#include "actors/sim/cluster/bug_ways.hpp"

#include "messages/answer_bundle.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <functional>
#include <string>
#include <variant>
#include <vector>

namespace troupe::sim {

namespace {

using etcdserverpb::WatchResponse;

/// The entries in front that are older than the leader's term, if newer ones follow.
void leave_out_own_term(append& rpc) {
  auto own =
    std::ranges::find_if(rpc.entries, [&](const entry& x) { return x.id.term == rpc.term; });
  if (own != rpc.entries.begin())
    rpc.entries.erase(own, rpc.entries.end());
}

WatchResponse read(const rpc_answer& answer) {
  WatchResponse response;
  if (!answer.has_message
      || !response.ParseFromString(std::string{answer.message.view()}
                                   + std::string{answer.tail.view()}))
    response.Clear();
  return response;
}

rpc_answer with(rpc_answer answer, const WatchResponse& response) {
  answer.message = blob{response.SerializeAsString()};
  answer.tail = {};
  return answer;
}

/// A response in which several changes are of its last revision, in two.
std::vector<rpc_answer> split(const rpc_answer& answer, const WatchResponse& response) {
  const auto n = response.events_size();
  if (n < 2
      || response.events(n - 1).kv().mod_revision() != response.events(n - 2).kv().mod_revision())
    return {answer};
  auto first = response;
  first.mutable_events()->RemoveLast();
  auto second = response;
  second.mutable_events()->DeleteSubrange(0, n - 1);
  return {with(answer, first), with(answer, second)};
}

bool is_progress(const rpc_answer& answer, const WatchResponse& response) {
  return answer.has_message && !answer.ends && response.events_size() == 0 && !response.created()
         && !response.canceled();
}

} // namespace

bool bug_ways::bends_messages() const {
  return bug_ != planted_bug::none;
}

log_index bug_ways::matched_by(node_number leader, term_t term, unsigned others) const {
  auto known = matches_.find({leader, term});
  if (known == matches_.end() || known->second.size() < others)
    return {};
  std::vector<log_index> all;
  for (const auto& [follower, match] : known->second)
    all.push_back(match);
  std::ranges::sort(all, std::greater{});
  return all[others - 1];
}

void bug_ways::raise_commit(node_number from, append& rpc) {
  const auto sent = rpc.prev.index + rpc.entries.size();
  auto raise = [&](log_index to) { rpc.commit = std::max(rpc.commit, std::min(to, sent)); };
  if (bug_ == planted_bug::commit_on_receipt)
    return raise(sent);
  if (bug_ == planted_bug::commit_with_minority)
    return raise(matched_by(from, rpc.term, 1));
  leave_out_own_term(rpc);
  auto view = look_(from);
  auto match = matched_by(from, rpc.term, nodes_ / 2);
  if (view.state && match > view.state->log().before_first().index
      && match <= view.state->log().last().index && view.state->log().at(match).id.term < rpc.term)
    rpc.commit = std::max(rpc.commit, std::min(match, rpc.prev.index + rpc.entries.size()));
}

void bug_ways::grant_again(node_number from, node_number to, request_vote_reply& reply) {
  auto asked = asked_.find({from, to});
  auto view = look_(from);
  if (reply.pre || reply.granted || asked == asked_.end() || !view.state)
    return;
  const auto& rpc = asked->second;
  const auto own = view.state->log().last();
  bool is_new_enough =
    rpc.last.term > own.term || (rpc.last.term == own.term && rpc.last.index >= own.index);
  reply.granted = rpc.term == reply.term && is_new_enough;
}

void bug_ways::leaving(node_number from, node_number to, raft::peer_message& message) {
  if (auto* rpc = std::get_if<append>(&message)) {
    if (bug_ == planted_bug::commit_on_receipt || bug_ == planted_bug::commit_with_minority
        || bug_ == planted_bug::count_old_terms)
      raise_commit(from, *rpc);
  } else if (auto* reply = std::get_if<request_vote_reply>(&message)) {
    if (bug_ == planted_bug::vote_twice)
      grant_again(from, to, *reply);
  } else if (auto* read = std::get_if<forward_read>(&message)) {
    if (bug_ == planted_bug::reuse_read_id)
      newest_read_[from] = std::exchange(read->round, 1);
  }
}

void bug_ways::arriving(node_number from, node_number to, raft::peer_message& message) {
  if (auto* rpc = std::get_if<append>(&message)) {
    auto view = look_(to);
    if (bug_ == planted_bug::obey_old_leader && view.state)
      rpc->term = std::max(rpc->term, view.state->term());
  } else if (auto* reply = std::get_if<append_reply>(&message)) {
    auto& match = matches_[{to, reply->term}][from];
    if (reply->success)
      match = std::max(match, reply->match);
  } else if (auto* rpc = std::get_if<request_vote>(&message)) {
    rpc->transfer |= bug_ == planted_bug::heed_removed;
    if (!rpc->pre)
      asked_[{to, from}] = *rpc;
  } else if (auto* reply = std::get_if<request_vote_reply>(&message)) {
    reply->granted |= bug_ == planted_bug::count_refusals && !reply->pre;
    reply->pre &= bug_ != planted_bug::count_pre_votes;
  } else if (auto* reply = std::get_if<forward_read_reply>(&message)) {
    if (bug_ == planted_bug::reuse_read_id)
      reply->round = newest_read_[to];
  } else if (auto* promise = std::get_if<lead_promise>(&message)) {
    promise->length_ns *= bug_ == planted_bug::stretch_lease ? 10 : 1;
  } else if (auto* report = std::get_if<apply_progress_v1>(&message);
             report != nullptr && !report->is_request) {
    if (const auto view = look_(to); bug_ == planted_bug::pace_by_leader && view.state != nullptr)
      report->applied = view.state->commit_index();
    // A leader ignores requests.
    report->is_request =
      bug_ == planted_bug::stay_throttled && was_overloaded_ && ++reports_[from] % 20 != 0;
  }
}

/// Up to where the other voters count, whatever they have said themselves; 0: no further.
log_index bug_ways::counted_for(const raft::replica& leader, const append_reply& reply) {
  const auto& now = leader.membership();
  const auto& said = acknowledged_[reply.term];
  switch (bug_) {
  case planted_bug::count_learners:
    return now.what.contains(reply.follower) && !now.what.is_voter(reply.follower) ? reply.match
                                                                                   : log_index{};
  case planted_bug::count_removed:
    return now.what.contains(reply.follower) ? log_index{} : reply.match;
  case planted_bug::half_of_joint: {
    if (!now.what.is_joint())
      return {};
    std::vector<log_index> has;
    for (auto id : leader.voters().incoming) {
      const auto known = said.find(id);
      has.push_back(id == leader.id()     ? leader.durable_index()
                    : known != said.end() ? known->second
                                          : log_index{});
    }
    std::ranges::sort(has, std::greater{});
    return has[has.size() / 2];
  }
  case planted_bug::hasty_changes:
    return now.at > leader.commit_index() ? now.at : log_index{};
  case planted_bug::late_configuration: {
    const auto old = raft::electorate_of(members_());
    const bool decided = raft::is_quorum(old, [&](member_id id) {
      const auto known = said.find(id);
      return id == leader.id() || (known != said.end() && known->second >= now.at);
    });
    return now.at > leader.commit_index() && decided ? now.at : log_index{};
  }
  default:
    return {};
  }
}

std::vector<append_reply> bug_ways::implied(node_number leader, const raft::peer_message& heard) {
  const auto* reply = std::get_if<append_reply>(&heard);
  const auto view = reply && reply->success ? look_(leader) : role_view{};
  if (!view.state || view.role != raft_role::leader || view.state->term() != reply->term)
    return {};
  auto& said = acknowledged_[reply->term];
  said[reply->follower] = std::max(said[reply->follower], reply->match);
  const auto upto = counted_for(*view.state, *reply);
  std::vector<append_reply> result;
  for (const auto* half : {&view.state->voters().incoming, &view.state->voters().outgoing})
    for (auto voter : *half)
      if (voter != view.state->id() && upto > said[voter])
        result.push_back({.term = reply->term, .follower = voter, .success = true, .match = upto});
  // One says no more than one.
  if (bug_ == planted_bug::count_learners || bug_ == planted_bug::count_removed)
    result.resize(std::min<std::size_t>(result.size(), 1));
  return result;
}

/// Whether the first changes since the term changed pass by.
bool bug_ways::skips(node_number from) {
  auto view = look_(from);
  return view.state && std::exchange(answered_in_[from], view.state->term()) != view.state->term();
}

void bug_ways::answering(node_number from, rpc_answers& answers) {
  std::vector<rpc_answer> result;
  for (auto& answer : unbundled(answers.answers)) {
    was_overloaded_ |= answer.error == errc::too_many_requests;
    auto response = read(answer);
    if (bug_ == planted_bug::progress_ahead && is_progress(answer, response)) {
      response.mutable_header()->set_revision(response.header().revision() + 5);
      answer = with(answer, response);
    }
    if (bug_ == planted_bug::skip_watch_events && response.events_size() > 0 && skips(from))
      continue;
    if (auto& events = *response.mutable_events();
        bug_ == planted_bug::header_ahead && events.size() > 1
        && events[0].kv().mod_revision() < events[1].kv().mod_revision()) {
      auto first = response;
      first.mutable_events()->DeleteSubrange(1, events.size() - 1);
      result.push_back(with(answer, first));
      events.DeleteSubrange(0, 1);
      answer = with(answer, response);
    }
    if (bug_ == planted_bug::split_revision)
      std::ranges::move(split(answer, response), std::back_inserter(result));
    else
      result.push_back(answer);
    if (bug_ == planted_bug::repeat_watch_events && response.events_size() > 0
        && response.header().revision() % 50 == 0)
      result.push_back(answer);
  }
  answers.answers = std::move(result);
}

} // namespace troupe::sim
