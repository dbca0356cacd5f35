#include "actors/raft/reporter.hpp"

#include "actors/runtime/log/log.hpp"
#include "messages/peer.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <utility>
#include <variant>

namespace troupe::raft {

namespace {

std::string_view name_of(raft_role role) {
  switch (role) {
  case raft_role::follower:
    return "follower";
  case raft_role::pre_candidate:
    return "pre-candidate";
  case raft_role::candidate:
    return "candidate";
  case raft_role::leader:
    return "leader";
  case raft_role::learner:
    break;
  }
  return "learner";
}

std::string_view name_of(configuration_step::what kind) {
  switch (kind) {
  case configuration_step::what::promote:
    return "promote";
  case configuration_step::what::remove:
    return "remove";
  case configuration_step::what::update_urls:
  case configuration_step::what::set_priority:
  case configuration_step::what::announce_priority:
    return "update";
  default:
    return "add";
  }
}

} // namespace

reporter::reporter(member_id self, std::chrono::nanoseconds heartbeat_interval,
                   metrics::meter meter)
    : self_(self), heartbeat_interval_(heartbeat_interval), meter_(std::move(meter)) {}

void reporter::on_start(const raft_status& status, std::string_view reason) {
  role_ = status.role;
  term_ = status.term;
  report_role(reason);
}

void reporter::on_step(const output& step) {
  if (std::exchange(term_, step.term) != step.term)
    report_role(role_ == raft_role::candidate ? "the election timed out"
                                              : "received a message with a higher term");
  for (const auto& letter : step.to_send_durable)
    if (const auto* reply = std::get_if<request_vote_reply>(&letter.message))
      report_vote(letter.to, *reply);
  for (const auto& rejected : step.rejected_changes)
    report_rejection(rejected);
  if (step.health)
    report_health(*step.health);
  if (step.handover) {
    meter_->health.handovers.add();
    log::warn("transferring leadership because this member is degraded",
              {{"local-member-id", hex(self_)}, {"transferee-member-id", hex(*step.handover)}});
  }
  if (step.preferred != member_id{})
    log::info("transferring leadership to a member with a higher priority",
              {{"local-member-id", hex(self_)}, {"transferee-member-id", hex(step.preferred)}});
  if (step.witness)
    report_witness(*step.witness);
  if (step.configured)
    last_append_.reset();
  const auto sent = std::ranges::find_if(step.to_send_now, [](const envelope& letter) {
    return std::holds_alternative<append>(letter.message);
  });
  if (sent != step.to_send_now.end())
    check_heartbeat(sent->to);
}

void reporter::on_vote_received(const request_vote_reply& reply) const {
  log::info(fmt::format("{} received {}{} from {} at term {}", hex(self_),
                        reply.pre ? "MsgPreVoteResp" : "MsgVoteResp",
                        reply.granted ? "" : " rejection", hex(reply.voter), term_.value));
}

void reporter::report_role(std::string_view reason) const {
  log::info(fmt::format("{} became {} at term {}", hex(self_), name_of(role_), term_.value),
            {{"reason", reason}});
}

void reporter::report_vote(member_id candidate, const request_vote_reply& reply) const {
  log::info(fmt::format("{} {} {} {} {} at term {}", hex(self_),
                        reply.granted ? "cast" : "rejected", reply.pre ? "MsgPreVote" : "MsgVote",
                        reply.granted ? "for" : "from", hex(candidate), term_.value));
}

void reporter::report_rejection(const rejected_change& rejected) const {
  if (rejected.step.kind == configuration_step::what::promote)
    meter_->raft.promote_failures.add(rejected.reason);
  log::warn(fmt::format("rejecting member {} request", name_of(rejected.step.kind)),
            {{"local-member-id", hex(self_)},
             {"requested-member-id", hex(rejected.step.id)},
             {"peer-urls", rejected.step.peer_urls},
             {"error", to_string(rejected.reason)}});
}

void reporter::report_health(member_health health) {
  health.has_slow_log = false;
  // Each role has a reporter of its own, so only the meter knows the verdict in an earlier role.
  if (std::exchange(health_, health) == health
      && meter_->health.cause.value() == static_cast<std::int64_t>(health.cause))
    return;
  meter_->health.note(health);
  if (health.cause == health_cause::none)
    return log::info("member is healthy again");
  log::warn("member is degraded", {{"cause", label_of(health.cause)},
                                   {"reason", explanation_of(health.cause)},
                                   {"serves-reads", health.serving},
                                   {"serves-writes", health.writable}});
}

void reporter::report_witness(const witness_output& news) const {
  if (news.request && news.request->next)
    meter_->witness.writes.add();
  if (const auto state = news.state) {
    meter_->witness.state.set(static_cast<std::int64_t>(*state));
    if (*state < witness_state::held_by_peer)
      log::info("witness state changed",
                {{"state", label_of(*state)}, {"reason", explanation_of(*state)}});
    else
      log::warn("cannot take the witness's lock",
                {{"state", label_of(*state)},
                 {"reason", news.error.empty() ? explanation_of(*state) : news.error}});
  }
  if (!news.is_alone)
    return;
  meter_->witness.alone.set(*news.is_alone ? 1 : 0);
  if (*news.is_alone)
    log::warn("committing without the peer; new writes are on one disk until it has caught up");
  else
    log::info("stopped committing without the peer");
}

void reporter::check_heartbeat(member_id to) {
  const auto now = meter_.now();
  const auto before = std::exchange(last_append_, now);
  const auto expected = 2 * heartbeat_interval_;
  if (!before || now - *before <= expected)
    return;
  meter_->raft.heartbeat_send_failures.add();
  // etcd's text blames the disk, which heartbeats do not wait for here.
  const auto cause = static_cast<health_cause>(meter_->health.cause.value());
  const bool slow_disk = cause == health_cause::log_slow || cause == health_cause::log_stalled;
  log::warn(fmt::format("leader failed to send out heartbeat on time; took too long, leader is "
                        "overloaded likely from {}",
                        slow_disk ? "slow disk" : "lack of CPU time"),
            {{"to", hex(to)},
             {"heartbeat-interval", heartbeat_interval_},
             {"expected-duration", expected},
             {"exceeded-duration", now - *before - expected}});
}

} // namespace troupe::raft
