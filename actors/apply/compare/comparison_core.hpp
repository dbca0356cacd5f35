#pragma once

#include "actors/raft/core/quorum.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"
#include "messages/state_mark.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::compare {

struct comparison_limits {
  /// Of a difference that no majority has decided yet: voters that are silent may come back and do
  /// so. After that the CORRUPT alarm is raised.
  unsigned patience_ticks = 60;
  /// Who has said nothing of its state for so long may have none.
  unsigned company_ticks = 10;
  /// Ticks in which its state was that of the majority, after which a member is trusted again.
  unsigned trust_ticks = 3600;
  /// Points that are remembered; a member that lags behind names its mark when it gets there.
  std::size_t points = 64;
};

/// What a step asks of its host.
struct comparison_output {
  /// To the applier.
  std::vector<mark_wanted> to_ask;
  /// To all other members.
  std::vector<state_mark> to_tell;
  /// The state of this member is not to be used any more: why. It takes another member's. At most
  /// once.
  std::optional<std::string> quarantine;
  /// With `quarantine`: the state is not known to be wrong, so it may be tried
  /// again.
  bool may_reopen = false;
  /// No other member has a state to give: this one tries its own again. At most once.
  bool reopen = false;
  /// This member cannot go on, and nobody is there to get a state from: why.
  std::optional<std::string> give_up;
  /// Propose the CORRUPT alarm for this member; 0: nobody can tell which one it is.
  std::optional<member_id> alarm;
  /// What happened to this member's state before counts no more. At most once.
  bool trusted = false;
  /// These have just been found to differ from the majority, to which this member belongs.
  std::vector<member_id> others_differ;
};

/// Decides whose state is wrong when members differ (checklist 116). Pure: time comes as ticks.
///
/// The leader names a point about once a second, each member says to all what its state was after
/// that entry, and each judges by itself:
///
///   a majority of the voters has the same, and so has this member   nothing to do
///   ... and this member has something else                          it quarantines itself
///   no majority has the same                                        nobody knows: the alarm
///
/// So a leader that differs finds out as all others do, nobody is told by another that its state is
/// wrong, and a member whose software is older and says nothing changes nothing. Two voters that
/// differ have no majority.
class comparison_core {
public:
  explicit comparison_core(member_id self, comparison_limits limits = {})
      : self_(self), limits_(limits) {}

  /// Makes this the core of a quarantined member, which only tracks the members that have a state.
  void wait_for_state(bool may_reopen);

  /// The log has other voters, although the applied entries may not show them yet.
  void expect_peers() {
    expects_peers_ = true;
  }

  /// Returns the members to ask for a state: the leader, and those that have recently shown one.
  std::vector<member_id> sources() const;

  /// As of the applied entries.
  void on(const configuration& members);
  void on(const raft_status& status);
  void on(const applied& done);

  /// The own state after an entry.
  void on(const state_mark& own, comparison_output& out);
  /// Another member's.
  void on(const state_mark_v1& theirs, comparison_output& out);
  /// This member has found out by itself that its state is wrong.
  void on(const state_damaged& found, comparison_output& out);
  void on_tick(comparison_output& out);

private:
  using hash = std::pair<std::uint64_t, std::uint64_t>;
  using point = std::map<member_id, hash>;

  void note(member_id whose, const state_mark& mark);
  void judge(point marks, entry_id at, comparison_output& out);
  std::optional<hash> majority_of(const point& marks) const;
  bool has_company() const;
  bool is_alone() const;
  void quarantine(std::string why, bool may_reopen, comparison_output& out);
  void raise_alarm(member_id whose, comparison_output& out) const;
  void judge_wrong_keys(comparison_output& out);

  const member_id self_;
  const comparison_limits limits_;
  raft::electorate voters_;
  member_id leader_;
  bool alarm_raised_ = false;
  /// The first entry known to be at `records_rehash_level`. Before it, only keys are compared.
  std::optional<log_index> records_from_;
  std::map<entry_id, point> points_;
  /// How long ago each of the others has said something of its state.
  std::map<member_id, unsigned> silence_;
  /// Known to differ from the majority.
  std::set<member_id> differing_;
  /// Ticks since members were found to differ without a majority that could decide.
  std::optional<unsigned> undecided_;
  /// Why this member knows that its keys are wrong, and for how long it has.
  std::optional<std::string> damage_;
  unsigned damage_ticks_ = 0;
  bool expects_peers_ = false;
  /// In a quarantine that may end by reopening: the ticks without company.
  std::optional<unsigned> ticks_without_source_;
  /// It had what the majority has, since the last tick and in how many ticks before.
  bool agrees_ = false;
  unsigned agreed_ticks_ = 0;
  /// Its state is of no use: nothing more is to be decided.
  bool done_ = false;
};

} // namespace troupe::compare
