#pragma once

#include "actors/raft/core/output.hpp"
#include "actors/raft/core/replica.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"
#include "storage/raft_log/raft_log.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe::sim {

/// Something happened that must never happen.
class violation : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Returns the voters while `holder` has the witness's lock: it stands for the pair, if it is in
/// one.
raft::electorate with_lock(raft::electorate voters, member_id holder);

/// Sees every member of a cluster from the outside, remembers all that ever happened, and checks
/// each step against Raft's five properties (paper figure 3) and against what a member may promise
/// (checklist 1-8, 28, 45). Everything throws `violation`.
class raft_oracle {
public:
  /// A member has started from what it found on its disk.
  void started(member_id id, const raft::recovered_state& found);

  /// It has taken a step.
  void stepped(member_id id, const raft::replica& state, raft_role role);

  /// A message leaves it; what it promises has to be on its disk.
  void sent(member_id from, const storage::raft_log& disk, member_id to,
            const raft::peer_message& message);

  /// The witness has executed a swap. Its holder keeps the lock until the next swap of that epoch,
  /// whatever a fault does to the key.
  void witnessed(const witness_record& record);

  /// A leader says that this is committed. It may end before anybody sees its step.
  void decided(log_index commit) {
    decided_ = std::max(decided_, commit);
  }

  /// Its state machine has come to this entry. @param role_seen false while one role follows the
  /// other: what the old one committed with its last step, somebody shows later.
  void applied(member_id id, const storage::raft_log& disk, entry_id upto, bool role_seen);

  /// Everybody has come to the last entry: whatever a state machine ever took was committed.
  void settled() const;

  /// The newest configuration that was committed; without members before the first.
  const configuration& members() const {
    return configuration_;
  }

  /// The highest index that any member has known to be committed.
  log_index commit() const {
    return commit_;
  }

  struct counts {
    std::uint64_t elections = 0;
    std::uint64_t restarts = 0;
    /// Entries that stood in a log and were replaced.
    std::uint64_t overwritten = 0;
    std::uint64_t committed = 0;
    /// Configurations among them, and those that were joint.
    std::uint64_t configurations = 0;
    std::uint64_t joint = 0;
  };

  const counts& seen() const {
    return seen_;
  }

  /// Each is called once for each committed entry, not always in the order of the log.
  std::vector<std::function<void(const entry&)>> on_commit;

private:
  /// An entry, by what it holds.
  struct known_entry {
    std::uint64_t digest = 0;
    /// The one before it; absent while nobody has shown it.
    std::optional<entry_id> before;
  };

  struct fate {
    entry_id id;
    /// The term of the first member seen to know of it: not before the term of the commit.
    term_t seen_in;
  };

  struct observed {
    /// Terms of the entries of its log, checked once; index 1 comes first.
    std::vector<term_t> log;
    log_index commit;
    entry_id applied;
    raft_role role = raft_role::follower;
    term_t term;
    /// Who decided when it was seen last, if it leads.
    raft::electorate voters;
  };

  /// What left a member and must outlive its crashes.
  struct promise {
    term_t term;
    member_id vote;
    /// In `acked_in` it has told the leader that its log holds this entry.
    entry_id acked;
    term_t acked_in;
  };

  struct epoch_lock {
    member_id holder;
    /// This member must have the log up to `commit` before the lock is free again.
    member_id left_behind;
    log_index commit;
  };

  /// Returns `id` if it holds the lock according to the witness, and else 0.
  member_id check_lock(member_id id, const raft::replica& state);
  void check_log(observed& by, const raft::log_view& log);
  void check_commit(observed& by, const raft::replica& state);
  /// Somebody in term `seen_in` knows that what lies behind `after` up to `last` is committed.
  void take_commits(const raft::log_view& log, log_index after, log_index last, term_t seen_in);
  void note_commit(const entry& what);
  void check_quorum(member_id id, const observed& by, const raft::replica& state,
                    const raft::electorate& voters) const;
  void check_leader(member_id id, const raft::replica& state);

  std::map<term_t, member_id> leaders_;
  std::map<std::pair<term_t, member_id>, member_id> votes_;
  std::map<entry_id, known_entry> entries_;
  std::map<log_index, fate> committed_;
  /// Applied and not yet seen to be committed, and by whom.
  std::map<log_index, std::pair<entry_id, member_id>> claims_;
  configuration configuration_;
  log_index configured_at_;
  log_index commit_;
  /// The highest that a leader took for committed; the founding entry is from the start.
  log_index decided_{1};
  std::set<std::pair<std::pair<member_id, boot_count>, std::uint64_t>> origins_;
  std::map<member_id, observed> members_;
  std::map<member_id, promise> promises_;
  /// How much of the log of a term's leader each member has acknowledged to it.
  std::map<std::pair<term_t, member_id>, log_index> acknowledged_;
  std::map<entry_id, epoch_lock> locks_;
  counts seen_;
};

} // namespace troupe::sim
