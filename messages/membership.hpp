#pragma once

#include "messages/blob.hpp"
#include "messages/ids.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe {

inline constexpr std::uint32_t default_leader_priority = 100;

/// A member as a configuration names it.
struct configured_member {
  /// Receives the log but has no vote.
  bool is_learner = false;
  /// At least one; where the other members reach it.
  std::vector<std::string> peer_urls;
  /// As it was founded or added; empty for most that were added. What it publishes of itself later
  /// is not in here.
  std::string name;
  /// Of a learner: it gets its vote as soon as it has caught up.
  bool awaits_vote = false;
  /// A leader transfers leadership to a voter with a higher value.
  std::uint32_t leader_priority = default_leader_priority;
  /// The member's own setting. It replaces `leader_priority` only when it changes, so that an
  /// operator's value survives restarts.
  std::uint32_t announced_priority = default_leader_priority;

  friend bool operator==(const configured_member&, const configured_member&) = default;
};

/// Who belongs to the cluster and who decides. In force from the moment its entry is appended,
/// committed or not, until that entry is cut or another one follows (thesis 4.1).
///
/// Joint (paper 6) while `outgoing` is not empty: every decision needs a majority of the voters
/// among `members` and another one of `outgoing`. For example {1 2 3} on its way to {1 4 5}:
///   members 1 4 5, outgoing 1 2 3: nothing is decided without two of 1 4 5 and two of 1 2 3.
struct configuration {
  /// 0 in no configuration of a real cluster.
  cluster_id cluster;
  std::map<member_id, configured_member> members;
  /// The voters of the configuration before, those that leave with it included.
  std::map<member_id, configured_member> outgoing;
  /// Once members; these ids are never used again.
  std::set<member_id> removed;
  /// The entry with which two voters began to use their witness record; 0 if they have none. In a
  /// joint configuration, the two are `outgoing`.
  entry_id witness_epoch = {};
  /// The target of an operator's transfer. If it leads in `pinned_term`, it ignores priorities.
  member_id pinned_leader = {};
  term_t pinned_term = {};

  bool has_witness() const {
    return witness_epoch != entry_id{};
  }

  /// Whether the members differ in their leader priorities.
  bool has_priorities() const;

  /// Returns 0 for an id that is not in `members`.
  std::uint32_t priority_of(member_id id) const;

  bool is_pinned(member_id leader, term_t term) const {
    return leader != member_id{} && leader == pinned_leader && term == pinned_term;
  }

  /// Of `members`.
  std::set<member_id> voters() const;
  std::set<member_id> learners() const;
  /// The voters, and the learners that will be without being asked.
  std::set<member_id> coming_voters() const;

  /// Whether `id` belongs to the cluster, also if only until the joint configuration is left.
  bool contains(member_id id) const {
    return members.contains(id) || outgoing.contains(id);
  }

  /// Whether `id` has a vote, in whichever half.
  bool is_voter(member_id id) const;

  bool is_joint() const {
    return !outgoing.empty();
  }

  /// Everyone it contains: whoever has to be reached.
  std::map<member_id, configured_member> everyone() const;

  friend bool operator==(const configuration&, const configuration&) = default;
};

/// The payload of an entry of kind `configuration` (protobuf troupe.record.InitialMembership).
blob encode(const configuration& what);

/// The inverse; empty if the bytes are none, name no voter, or name a member twice or as id 0.
std::optional<configuration> decode_configuration(const blob& payload);

/// One step of a change.
struct configuration_step {
  /// Numbers as in troupe.record.ConfigurationStep.
  enum class what : std::uint8_t {
    add_voter = 1,
    add_learner = 2,
    promote = 3,
    remove = 4,
    update_urls = 5,
    /// As a learner first, which the leader promotes as soon as it has caught up: a vote that
    /// nobody casts yet would take part in every quorum, the one that decides on it included.
    add_coming_voter = 6,
    /// Sets `configured_member::leader_priority`.
    set_priority = 7,
    /// Sets `configured_member::announced_priority`.
    announce_priority = 8,
  };

  what kind = what::add_voter;
  member_id id;
  /// Of what is added or updated.
  std::vector<std::string> peer_urls;
  /// Of what is added, if it is known.
  std::string name;
  std::uint32_t priority = 0;

  friend bool operator==(const configuration_step&, const configuration_step&) = default;
};

/// All of it happens, by one configuration (over a joint one where more than one vote changes), or
/// nothing.
struct configuration_change {
  std::vector<configuration_step> steps;
  /// Members that have run, as far as who proposes it knows.
  std::vector<member_id> started = {};

  friend bool operator==(const configuration_change&, const configuration_change&) = default;
};

/// The payload of a proposal of kind `configuration` (protobuf troupe.record.ConfigurationChange).
blob encode(const configuration_change& what);

/// The inverse; empty if the bytes are none, have no step, or one of an unknown kind or with id 0.
std::optional<configuration_change> decode_configuration_change(const blob& payload);

/// One run of a member's process.
struct member_run {
  /// 0: not known.
  boot_count boot;
  /// Drawn at its start; 0: not known. Two runs with the same boot count and different incarnations
  /// began with different data: one at least has lost what the member had promised.
  std::uint64_t incarnation = 0;

  friend bool operator==(const member_run&, const member_run&) = default;
};

/// What a member says of itself once it runs.
struct published_member {
  std::string name;
  std::vector<std::string> client_urls;
  member_run run;

  friend bool operator==(const published_member&, const published_member&) = default;
};

/// From the applier: the members as of the applied entries. At once to who begins to listen, and
/// whenever it changes.
struct members_applied {
  /// Without members if none was applied yet.
  configuration now;
  /// Those that have said something of themselves; who is here has run.
  std::map<member_id, published_member> published;

  friend bool operator==(const members_applied&, const members_applied&) = default;
};

/// From the present role, by way of member's handles: the configuration in force is this one. Sent
/// at the start if there is one, and whenever it changes: another one is appended, is cut again
/// (then the one before is in force again), or becomes committed.
struct configuration_changed {
  configuration now;
  /// Of its entry; 0 if it came with the state and its entry is not known.
  log_index at;
  bool committed = false;

  friend bool operator==(const configuration_changed&, const configuration_changed&) = default;
};

} // namespace troupe
