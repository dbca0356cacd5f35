#include "actors/lease/lease_calls.hpp"

#include "messages/ensure.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <string>

namespace troupe::lease {

lease_calls::lease_calls(lease_core& core, const lease_identity& identity,
                         const call_limits& limits)
    : core_(core), identity_(identity), limits_(limits), desk_(core, identity, limits.desk) {}

void lease_calls::on(const call_batch& batch, std::int64_t revision, time_point now,
                     call_output& out) {
  auth_ = shared_auth_->get();
  for (const auto& event : batch.events)
    on(event, revision, now, out);
}

void lease_calls::on(const call_event& event, std::int64_t revision, time_point now,
                     call_output& out) {
  bool asks = event.kind == call_event::what::request;
  switch (event.method) {
  case rpc_method::lease_keep_alive:
    on_keep_alive(event, revision, now, out);
    break;
  case rpc_method::lease_time_to_live:
  case rpc_method::lease_leases:
    if (event.kind == call_event::what::cancel)
      forget_unary(event.call);
    else if (asks && waiting_ >= limits_.max_waiting)
      out.answers.push_back(refuse_with(event.call, errc::too_many_requests));
    else if (asks && event.method == rpc_method::lease_leases)
      list(event, now, out);
    else if (asks)
      time_to_live(event, now, out);
    break;
  default:
    out.answers.push_back(refuse_with(event.call, errc::unimplemented));
  }
}

// -- KeepAlive

void lease_calls::on_keep_alive(const call_event& event, std::int64_t revision, time_point now,
                                call_output& out) {
  if (event.kind == call_event::what::open) {
    open(event);
    return;
  }
  auto which = streams_.find(event.call);
  if (which == streams_.end())
    return; // it has ended here, which its client does not know yet
  switch (event.kind) {
  case call_event::what::message:
    if (!which->second.ending)
      renew(which, event, revision, now, out);
    break;
  case call_event::what::half_close:
    if (!which->second.ending)
      which->second.ending = errc::none;
    settle(which, out);
    break;
  case call_event::what::cancel:
    forget(which);
    break;
  default:
    break;
  }
}

void lease_calls::open(const call_event& event) {
  stream opened;
  opened.metadata = event.metadata;
  streams_.emplace(event.call, std::move(opened));
}

void lease_calls::renew(stream_table::iterator which, const call_event& event,
                        std::int64_t revision, time_point now, call_output& out) {
  auto parsed = service::parse_streamed(renewal_, event.body.view());
  if (parsed.error != errc::none) {
    end(which, parsed.error, out, std::move(parsed.detail));
    return;
  }
  auto& [call, renewing] = *which;
  if (waiting_ >= limits_.max_waiting || renewing.pending() >= limits_.max_waiting_per_stream) {
    end(which, errc::too_many_requests, out);
    return;
  }
  const lease_id lease{renewal_.id()};
  const auto& sender = caller_of(event.sender);
  const auto final_at = core_.backlog().last_permission_change(*auth_, sender, lease);
  if (renewing.unchecked == 0 && final_at == log_index{}
      && may_access_all_leases(*auth_, sender, auth::access::write)) {
    ask(which, lease, now);
  } else {
    checks_.add(call, {lease, event.sender, final_at});
    checks_final_at_ = std::max(checks_final_at_, final_at);
    ++renewing.unchecked;
  }
  ++waiting_;
  if (renewing.pending() > 1)
    return;
  busy_.insert(call);
  renewing.since = now;
  renewing.revision = revision;
}

void lease_calls::ask(stream_table::iterator which, lease_id lease, time_point now) {
  const auto number = desk_.ask(lease_question::what::renew, lease, now);
  renewals_.emplace(number, which->first);
  which->second.unanswered.push_back({number, lease, {}});
}

void lease_calls::on(const renewal_check_reply& reply, time_point now, call_output& out) {
  for (const auto& checked : checks_.on(reply)) {
    const auto which = streams_.find(checked.stream);
    ensure(which != streams_.end(), "a permission check belongs to an open stream");
    if (checked.provisional) {
      // A hung store must not let a caller keep a lease for good after losing the permission.
      if (serving_)
        provisional_.push_back(desk_.ask(lease_question::what::renew, checked.renewal.lease, now));
    } else if (checked.verdict == errc::none) {
      --which->second.unchecked;
      ask(which, checked.renewal.lease, now);
    } else {
      deny(which, checked, out);
    }
  }
}

void lease_calls::deny(stream_table::iterator which, const renewal_checks::result& denied,
                       call_output& out) {
  auto& refused = which->second;
  auto sender = caller_of(denied.renewal.sender);
  if (refused.metadata)
    sender.remote = refused.metadata->remote;
  out.denials.emplace_back(std::move(sender), denied.verdict);
  waiting_ -= std::exchange(refused.unchecked, 0);
  refused.ending = denied.verdict;
  settle(which, out);
}

void lease_calls::settle(stream_table::iterator which, call_output& out) {
  const auto& [call, settled] = *which;
  if (settled.pending() > 0)
    return;
  busy_.erase(call);
  if (settled.ending)
    end(which, *settled.ending, out);
}

/// What is answered goes to the client as far as nothing unanswered is in front of it.
void lease_calls::answer_in_order(stream_table::iterator which, std::int64_t revision,
                                  time_point now, call_output& out) {
  auto& [call, resumed] = *which;
  auto& unanswered = resumed.unanswered;
  while (!unanswered.empty() && unanswered.front().ttl_seconds) {
    out.answers.push_back(answer_of(call, unanswered.front(), resumed.revision));
    unanswered.pop_front();
    --waiting_;
    resumed.revision = revision;
    resumed.since = now;
  }
  settle(which, out);
}

// A client renews all of its leases on one stream, and gives up those that get no response.
void lease_calls::answer_out_of_order(stream_table::iterator which, call_output& out) {
  auto& [call, blocked] = *which;
  blocked.has_blocked = false;
  std::set<lease_id> undecided;
  for (const auto& each : std::exchange(blocked.unanswered, {})) {
    if (each.ttl_seconds.value_or(0) > 0 && !undecided.contains(each.lease)) {
      out.answers.push_back(answer_of(call, each, blocked.revision));
      --waiting_;
    } else {
      undecided.insert(each.lease);
      blocked.unanswered.push_back(each);
    }
  }
}

void lease_calls::repeat_provisional_renewals(time_point now) {
  if (now < next_repetition_)
    return;
  next_repetition_ = now + limits_.desk.retry_after;
  for (const auto number : std::exchange(provisional_, {}))
    desk_.forget(number);
  checks_.resume(checks_final_at_);
}

rpc_answer lease_calls::answer_of(call_id call, const renewal& renewed, std::int64_t revision) {
  fill(*renewed_.mutable_header(), revision);
  renewed_.set_id(renewed.lease.value);
  renewed_.set_ttl(*renewed.ttl_seconds);
  return {.call = call, .has_message = true, .message = blob{renewed_.SerializeAsString()}};
}

void lease_calls::end(stream_table::iterator which, errc error, call_output& out,
                      std::string detail) {
  out.answers.push_back(refuse_with(which->first, error, std::move(detail)));
  forget(which);
}

void lease_calls::forget(stream_table::iterator which) {
  const auto& [call, gone] = *which;
  for (const auto& each : gone.unanswered) {
    desk_.forget(each.number);
    renewals_.erase(each.number);
  }
  checks_.forget(call);
  waiting_ -= gone.pending();
  busy_.erase(call);
  streams_.erase(which);
}

// -- TimeToLive and Leases

void lease_calls::time_to_live(const call_event& event, time_point now, call_output& out) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  auto parsed = service::parse(request, event.body.view());
  if (parsed.error != errc::none) {
    out.answers.push_back(refuse_with(event.call, parsed.error, std::move(parsed.detail)));
    return;
  }
  auto number = desk_.ask(lease_question::what::time_to_live, {request.id()}, now);
  const auto deadline = std::min(event.deadline, now + limits_.request_timeout);
  read_call call{event.call, event.method, event.body, deadline, event.sender, event.metadata};
  positions_[event.call] = unary_.emplace(number, std::move(call)).first;
  ++waiting_;
}

void lease_calls::list(const call_event& event, time_point now, call_output& out) {
  etcdserverpb::LeaseLeasesRequest request;
  auto parsed = service::parse(request, event.body.view());
  if (parsed.error != errc::none) {
    out.answers.push_back(refuse_with(event.call, parsed.error, std::move(parsed.detail)));
    return;
  }
  const auto deadline = std::min(event.deadline, now + limits_.request_timeout);
  positions_[event.call] =
    lists_.emplace(desk_.barrier().enter(), waiting_list{event.call, deadline, event.sender}).first;
  ++waiting_;
}

void lease_calls::answer_lists(std::int64_t revision, call_output& out) {
  const bool leaderless = raft_.leader == member_id{};
  std::optional<blob> response;
  for (; !lists_.empty() && (leaderless || lists_.begin()->first <= desk_.barrier().passed());
       lists_.erase(lists_.begin())) {
    if (!response) {
      etcdserverpb::LeaseLeasesResponse all;
      fill(*all.mutable_header(), revision);
      for (auto lease : core_.list())
        all.add_leases()->set_id(lease.value);
      response.emplace(all.SerializeAsString());
    }
    const auto& [call, deadline, sender] = lists_.begin()->second;
    positions_.erase(call);
    --waiting_;
    if (may_access_all_leases(*shared_auth_->get(), caller_of(sender), auth::access::read)) {
      out.answers.push_back(reply_with(call, *response));
      out.answers.back().only_read = true;
    } else {
      out.to_read.push_back({call, rpc_method::lease_leases, *response, deadline, sender});
    }
  }
}

void lease_calls::forget_unary(call_id call) {
  const auto found = positions_.find(call);
  if (found == positions_.end())
    return;
  if (const auto* asked = std::get_if<asked_table::iterator>(&found->second)) {
    desk_.forget((*asked)->first);
    unary_.erase(*asked);
  } else if (const auto* decided = std::get_if<decided_table::iterator>(&found->second)) {
    decided_.erase(*decided);
  } else {
    lists_.erase(std::get<list_table::iterator>(found->second));
  }
  positions_.erase(found);
  --waiting_;
}

// -- answers from the desk

void lease_calls::finish(std::int64_t revision, time_point now, call_output& out) {
  lease_desk::output desk;
  desk_.finish(now, desk);
  for (const auto& answer : desk.answers)
    take(answer, revision, now, out);
  answer_decided(revision, out);
  answer_lists(revision, out);
  if (auto request = checks_.next_request(applied_))
    out.to_check = std::move(request);
  std::ranges::move(desk.letters, std::back_inserter(out.letters));
  if (desk.to_confirm)
    out.to_confirm = desk.to_confirm;
  out.wanted = desk_.barrier().wanted();
  if (checks_final_at_ > applied_)
    out.wanted = std::max(out.wanted, checks_final_at_);
  if (!decided_.empty())
    out.wanted = std::max(out.wanted, decided_.begin()->first);
}

void lease_calls::take(const lease_desk::answered& answer, std::int64_t revision, time_point now,
                       call_output& out) {
  if (auto asked = unary_.find(answer.what.number); asked != unary_.end()) {
    take(asked->second, answer);
    unary_.erase(asked);
    return;
  }
  auto owner = renewals_.find(answer.what.number);
  if (owner == renewals_.end())
    return;
  auto which = streams_.find(owner->second);
  renewals_.erase(owner);
  auto renewed =
    std::ranges::lower_bound(which->second.unanswered, answer.what.number, {}, &renewal::number);
  renewed->ttl_seconds = answer.what.ttl_seconds;
  if (renewed == which->second.unanswered.begin())
    answer_in_order(which, revision, now, out);
  else
    which->second.has_blocked = true;
}

void lease_calls::take(const read_call& call, const lease_desk::answered& answer) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  service::parse_accepted(request, call.body.view());
  etcdserverpb::LeaseTimeToLiveResponse response;
  response.set_id(request.id());
  response.set_ttl(answer.what.ttl_seconds);
  response.set_grantedttl(answer.what.granted_seconds);
  decided_call decided{call, request.keys() && answer.what.ttl_seconds >= 0};
  decided.call.body = blob{response.SerializeAsString()};
  positions_[call.call] = decided_.emplace(answer.index, std::move(decided));
}

void lease_calls::answer_decided(std::int64_t revision, call_output& out) {
  for (; !decided_.empty() && decided_.begin()->first <= applied_;
       decided_.erase(decided_.begin())) {
    auto& [call, keys] = decided_.begin()->second;
    positions_.erase(call.call);
    --waiting_;
    if (keys) {
      out.to_read.push_back(std::move(call));
      continue;
    }
    etcdserverpb::LeaseTimeToLiveResponse response;
    service::parse_accepted(response, call.body.view());
    fill(*response.mutable_header(), revision);
    out.answers.push_back(reply_with(call.call, blob{response.SerializeAsString()}));
  }
}

void lease_calls::fill(etcdserverpb::ResponseHeader& header, std::int64_t revision) const {
  header.set_cluster_id(identity_.cluster.value);
  header.set_member_id(identity_.member.value);
  header.set_raft_term(raft_.term.value);
  header.set_revision(revision);
}

// -- time

void lease_calls::on(const raft_status& status, time_point now) {
  raft_ = status;
  desk_.on(status);
  if (status.leader != member_id{})
    leaderless_since_.reset();
  else if (!leaderless_since_)
    leaderless_since_ = now;
}

void lease_calls::on_applied(log_index applied) {
  applied_ = std::max(applied_, applied);
  desk_.on_applied(applied);
}

errc lease_calls::late() const {
  return raft_.leader == member_id{} ? errc::no_leader : errc::timeout;
}

void lease_calls::on_tick(time_point now, call_output& out) {
  if (raft_.leader == member_id{} && !leaderless_since_)
    leaderless_since_ = now;
  desk_.on_tick(now);
  repeat_provisional_renewals(now);
  for (const auto& call : busy_)
    if (const auto which = streams_.find(call);
        which->second.has_blocked && now - which->second.since >= limits_.max_blocking)
      answer_out_of_order(which, out);
  if (raft_.is_cut_off)
    refuse_unary(out);
  end_late_calls(now, out);
  end_late_streams(now, out);
}

void lease_calls::on(const member_health& health, call_output& out) {
  serving_ = health.serving;
  if (serving_)
    return;
  while (!streams_.empty() && health.cause == health_cause::replication_stalled)
    end(streams_.begin(), errc::not_serving, out);
  refuse_unary(out);
}

void lease_calls::refuse_unary(call_output& out) {
  while (!positions_.empty()) {
    const auto call = positions_.begin()->first;
    out.answers.push_back(refuse_with(call, errc::not_serving));
    forget_unary(call);
  }
}

void lease_calls::end_late_calls(time_point now, call_output& out) {
  auto is_late = [&](call_id call, time_point deadline) {
    if (deadline > now)
      return false;
    out.answers.push_back(refuse_with(call, late()));
    positions_.erase(call);
    --waiting_;
    return true;
  };
  std::erase_if(unary_, [&](const auto& each) {
    bool over = is_late(each.second.call, each.second.deadline);
    if (over)
      desk_.forget(each.first);
    return over;
  });
  std::erase_if(decided_, [&](const auto& each) {
    return is_late(each.second.call.call, each.second.call.deadline);
  });
  std::erase_if(lists_,
                [&](const auto& each) { return is_late(each.second.call, each.second.deadline); });
}

void lease_calls::end_late_streams(time_point now, call_output& out) {
  std::vector<std::pair<call_id, errc>> over;
  for (const auto& call : busy_) {
    const auto& busy = streams_.at(call);
    // A permission check may need this member's stalled store, and another member can do it.
    const bool is_stalled =
      !serving_ && busy.unchecked > 0 && now - busy.since >= limits_.max_blocking;
    if (is_stalled || (raft_.is_cut_off && !(busy.metadata && busy.metadata->require_leader)))
      over.emplace_back(call, errc::not_serving);
    else if (now - busy.since >= limits_.request_timeout)
      over.emplace_back(call, late());
  }
  if (leaderless_since_ && now - *leaderless_since_ >= limits_.leader_loss)
    for (const auto& [call, each] : streams_)
      if (each.metadata && each.metadata->require_leader)
        over.emplace_back(call, errc::no_leader);
  for (const auto& [call, why] : over)
    if (auto which = streams_.find(call); which != streams_.end())
      end(which, why, out);
}

} // namespace troupe::lease
