#pragma once

#include "messages/errc.hpp"
#include "messages/membership.hpp"

#include <cstddef>
#include <map>
#include <variant>

namespace troupe::raft {

/// What a leader knows of one member that matters to a change.
struct member_activity {
  /// It has run since it was added, as far as the leader can tell.
  bool started = false;
  /// It answered within the last election timeout.
  bool active = false;
  /// The part of the leader's log that it holds.
  log_index match;
  /// A commit that needs its vote would not wait long.
  bool has_caught_up = false;
};

/// By what a change is judged beside the configuration itself.
struct change_conditions {
  /// Of every member, the leader included.
  std::map<member_id, member_activity> health;
  std::size_t max_learners = 1;
  /// Refuse what endangers the quorum (etcd's strict-reconfig-check).
  bool strict = true;
};

/// The configuration that follows `now`, which is not joint, by this change: joint if the votes of
/// more than one member change, since then two majorities of the old and the new one need not share
/// a member (thesis 4.3). A pair with a witness has quorums of one, so for it any change of the
/// voters is joint. Or why there is none:
///   member_exists, peer_url_exists    what is added is there already, or its URL
///   member_not_found                  who is meant is no member, or was removed for good
///   member_not_learner                only learners are promoted
///   learner_not_ready                 it has not caught up
///   too_many_learners
///   not_enough_started_members        a majority of the new voters has never run, or none is left
///   unhealthy                         a majority of the new voters is not heard of just now
/// A voter that is still to come counts as one where the quorum is asked for. The last two, beside
/// the last voter's removal, are asked by the strict check only. It leaves open what endangers
/// nothing: growing from one voter to two, removing learners and voters that are silent, and adding
/// a voter while as many are silent as the new quorum still bears when the added one has come.
std::variant<configuration, errc> judge_change(const configuration& now,
                                               const configuration_change& change,
                                               const change_conditions& conditions);

/// Whether `id` is becoming the third voter of a pair with a witness. It must not lead yet: it
/// cannot use the lock, and with a longer log it would deny its vote to a survivor that can.
bool is_joining_pair(const configuration& now, member_id id);

/// What follows a joint configuration: its `members` alone.
configuration leave_joint(configuration now);

} // namespace troupe::raft
