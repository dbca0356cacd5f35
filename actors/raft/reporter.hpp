#pragma once

#include "actors/raft/core/output.hpp"
#include "actors/runtime/counters/meter.hpp"

#include <chrono>
#include <optional>
#include <string_view>

namespace troupe::raft {

/// Logs what one Raft role does, in etcd's wording, and counts its failures. Each role has a copy.
class reporter {
public:
  reporter(member_id self, std::chrono::nanoseconds heartbeat_interval, metrics::meter meter);

  /// The role has taken its first step.
  void on_start(const raft_status& status, std::string_view reason);

  /// Reports a new term, votes, rejected membership changes, late heartbeats and health.
  void on_step(const output& step);

  void on_vote_received(const request_vote_reply& reply) const;

  /// An append, or a response to one, has arrived.
  void on_contact(term_t term) const {
    meter_->raft.elections.note_contact(term, meter_.now());
  }

private:
  void report_role(std::string_view reason) const;
  void report_vote(member_id candidate, const request_vote_reply& reply) const;
  void report_rejection(const rejected_change& rejected) const;
  void report_health(member_health health);
  void report_witness(const witness_output& news) const;
  void check_heartbeat(member_id to);

  member_id self_;
  std::chrono::nanoseconds heartbeat_interval_;
  metrics::meter meter_;
  raft_role role_ = raft_role::follower;
  term_t term_;
  member_health health_;
  /// When the leader last sent an append under the present configuration.
  std::optional<time_point> last_append_;
};

} // namespace troupe::raft
