// Raft on two members, with a witness: one record that is changed by compare-and-swap. This is
// Extended Raft (github.com/joshuazh-x/extended-raft-paper) reduced to a pair, where the witness's
// vote becomes a lock that never expires. While the lock is free, both members have every committed
// entry, so either may continue.
//
// 1. A quorum is both members, or the holder of the lock alone: for votes, commits and reads.
// 2. A member whose peer is silent takes the lock, unless the peer has it.
// 3. The holder releases it once the peer has its term and every committed entry. It stops acting
//    alone before it sends the release.
// 4. Each write raises the record's generation. After a restart the holder writes again before it
//    acts alone, which voids a release that is still in flight.
// 5. A record that is missing or older than a known one is never used. The leader commits a new
//    epoch on both members, and then creates the record of that epoch, with a single attempt.
// 6. So is a record that another writer has put there (--rewrite). The key's version shows that.
// 7. A release stores the commit index. A member with a shorter log is an old copy (--old-copy) and
//    takes no lock.
// 8. A member that learns of its removal (--force) never acts alone again.
// 9. A single voter that adds a second (--grow) starts an epoch with that entry. It creates the
//    record as soon as the entry is on its own disk.
//
// Those four switches add a scenario. The others break a rule, but for --restore. It shows the case
// that no member can detect: a quiet witness returns to the state that the stale member saw last.

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace lab = troupe::lab;

struct record {
  int epoch = 0; // 0: there is no record.
  int generation = 0;
  lab::node_id holder = 0;
  std::size_t committed = 0;
  /// The key's version differs from the generation.
  bool is_rewritten = false;
  auto operator<=>(const record&) const = default;
  TROUPE_LAB_FIELDS(record, epoch, generation, holder, committed, is_rewritten);
};

struct swap_record {
  record expected;
  record next;
  TROUPE_LAB_FIELDS(swap_record, expected, next);
};

struct swap_result {
  record expected;
  record current;
  TROUPE_LAB_FIELDS(swap_result, expected, current);
};

struct entry {
  int term = 0;
  int epoch = 1;
  auto operator<=>(const entry&) const = default;
  TROUPE_LAB_FIELDS(entry, term, epoch);
};

using entries = std::vector<entry>;

struct request_vote {
  int term = 0;
  std::pair<int, std::size_t> log_end;
  TROUPE_LAB_FIELDS(request_vote, term, log_end);
};

struct vote {
  int term = 0;
  TROUPE_LAB_FIELDS(vote, term);
};

/// Carries the leader's whole log.
struct append {
  int term = 0;
  entries log;
  TROUPE_LAB_FIELDS(append, term, log);
};

struct appended {
  int term = 0;
  std::size_t size = 0;
  TROUPE_LAB_FIELDS(appended, term, size);
};

/// The response of a member that was restarted as a new cluster.
struct removed {
  int term = 0;
  TROUPE_LAB_FIELDS(removed, term);
};

using witness = caf::typed_actor<caf::reacts_to<swap_record>>;
using member =
  caf::typed_actor<caf::reacts_to<request_vote>, caf::reacts_to<vote>, caf::reacts_to<append>,
                   caf::reacts_to<appended>, caf::reacts_to<swap_result>, caf::reacts_to<removed>>;

constexpr lab::node_id witness_id = 3;

witness::behavior_type run_witness(witness::stateful_pointer<record> self, lab::node<witness> me) {
  self->state = {.epoch = me.enabled("grow") ? 0 : 1};
  me.set_timer("lose the record", me.random(1s, 5s), [=] {
    self->state = {.epoch = me.enabled("restore") || me.enabled("rewrite") ? 1 : 0,
                   .is_rewritten = me.enabled("rewrite") && !me.enabled("trust-rewritten")};
  });
  return {[=](const swap_record& request) {
    if (self->state == request.expected)
      self->state = request.next;
    me.send<member>(me.sender(), swap_result{request.expected, self->state});
  }};
}

enum class standing : std::uint8_t { in_pair, old_copy, forced, forced_out };

struct on_disk {
  int term = 0;
  entries log = {entry{}};
  /// The newest record that this member has seen.
  record seen;
  standing is = standing::in_pair;
  auto operator<=>(const on_disk&) const = default;
  TROUPE_LAB_FIELDS(on_disk, term, log, seen, is);
};

enum class role : std::uint8_t { follower, candidate, leader };

struct replica {
  on_disk disk;
  role as = role::follower;
  std::size_t committed = 0;
  bool is_alone = false;
  bool wants_lock = false;
  /// The bad record that a leader replaces once the new epoch is committed.
  std::optional<record> replaces;
  auto operator<=>(const replica&) const = default;
  TROUPE_LAB_FIELDS(replica, disk, as, committed, is_alone);
};

struct rules {
  replica& s;
  lab::node<member> me;

  lab::node_id peer() const {
    return 3 - me.id();
  }

  std::pair<int, std::size_t> log_end() const {
    return {s.disk.log.back().term, s.disk.log.size()};
  }

  record known() const {
    return std::max(s.disk.seen, record{.epoch = s.disk.log.back().epoch});
  }

  void save() const {
    me.disk().save("state", s.disk);
    me.disk().sync();
  }

  /// In the first epoch of --grow, member 1 is the only voter.
  bool is_single() const {
    return me.enabled("grow") && known().epoch == 1;
  }

  /// A peer refuses an old copy, and a new cluster refuses its former members.
  bool accepts(int term) const {
    if (s.disk.is == standing::forced)
      me.send(peer(), removed{term});
    return s.disk.is == standing::in_pair;
  }

  void write_record(lab::node_id holder) const {
    const auto stores_index = holder == 0 && me.enabled("old-copy");
    me.send<witness>(witness_id,
                     swap_record{known(),
                                 {known().epoch, known().generation + 1, holder,
                                  std::max(known().committed, stores_index ? s.committed : 0)}});
  }

  void read_record() const {
    me.send<witness>(witness_id, swap_record{known(), known()});
  }

  bool may_take_lock() const {
    return (known().holder != peer() || me.enabled("stale-vote"))
           && (known().committed <= s.disk.log.size() || me.enabled("ignore-log-end"));
  }

  void await_peer() const {
    me.set_timer("silence", me.random(300ms, 600ms), [*this] {
      await_peer();
      if (s.disk.is >= standing::forced || (is_single() && me.id() == 2))
        return;
      if (s.as != role::leader) {
        adopt(s.disk.term + 1);
        s.as = role::candidate;
        if (s.disk.is == standing::in_pair)
          me.send(peer(), request_vote{s.disk.term, log_end()});
      }
      s.wants_lock = true;
      s.is_alone = s.is_alone || is_single();
      if (s.is_alone)
        act_alone();
      else if (may_take_lock())
        write_record(me.id());
      else
        read_record();
    });
  }

  /// Returns whether the term is new. A member votes only then, so it need not store its vote.
  bool adopt(int term) const {
    if (term <= s.disk.term)
      return false;
    s.disk.term = term;
    s.as = role::follower;
    s.replaces.reset();
    me.cancel_timer("write");
    save();
    return true;
  }

  void lead() const {
    me.note(s.is_alone ? "leads alone" : "leads");
    s.as = role::leader;
    me.every("write", 200ms, [*this] { is_single() ? promote() : add_entry(known().epoch); });
    add_entry(known().epoch);
  }

  void promote() const {
    s.is_alone = false;
    if (me.enabled("early-record")) {
      s.disk.log.push_back({s.disk.term, 2});
      me.send(peer(), append{s.disk.term, s.disk.log});
    } else {
      add_entry(2);
    }
    me.send<witness>(witness_id, swap_record{{}, known()});
  }

  void add_entry(int epoch) const {
    s.disk.log.push_back({s.disk.term, epoch});
    save();
    me.send(peer(), append{s.disk.term, s.disk.log});
    if (s.is_alone)
      s.committed = s.disk.log.size();
  }

  void act_alone() const {
    if (s.as == role::candidate)
      lead();
    else if (s.as == role::leader)
      s.committed = s.disk.log.size();
  }

  void on_peer_responded(bool has_all_commits) const {
    await_peer();
    s.wants_lock = false;
    s.is_alone = s.is_alone && me.enabled("write-after-release");
    if (known().holder == me.id() && (has_all_commits || me.enabled("early-release")))
      write_record(0);
  }

  void on(const request_vote& request) const {
    if (adopt(request.term) && request.log_end >= log_end())
      me.send(peer(), vote{request.term});
  }

  void on(const vote& granted) const {
    if (s.as == role::candidate && granted.term == s.disk.term)
      lead();
  }

  void on(const append& request) const {
    adopt(request.term);
    if (request.term < s.disk.term)
      return;
    s.as = role::follower;
    if (s.disk.log.back().term != request.term || request.log.size() > s.disk.log.size())
      s.disk.log = request.log;
    save();
    on_peer_responded(true);
    me.send(peer(), appended{s.disk.term, s.disk.log.size()});
  }

  void on(const appended& response) const {
    if (s.as != role::leader || response.term != s.disk.term)
      return;
    // Every append ends with an entry of the leader's term.
    s.committed = std::max(s.committed, response.size);
    on_peer_responded(response.size == s.committed);
    if (s.replaces && s.disk.log[response.size - 1].epoch == known().epoch)
      me.send<witness>(witness_id, swap_record{*std::exchange(s.replaces, {}), known()});
  }

  void on(const removed&) const {
    s.disk.is = standing::forced_out;
    s.is_alone = s.wants_lock = me.enabled("ignore-removal") && s.wants_lock;
    save();
  }

  void on(const swap_result& result) const {
    if (result.expected != known() || result.current == known()
        || result.current.epoch > known().epoch || is_single())
      return;
    if (result.current < known() || result.current.is_rewritten)
      return on_bad_record(result.current);
    s.disk.seen = result.current;
    save();
    s.is_alone = s.wants_lock && known().holder == me.id() && may_take_lock();
    if (s.is_alone)
      act_alone();
    else if (s.wants_lock && may_take_lock())
      write_record(me.id());
  }

  void on_bad_record(const record& bad) const {
    s.is_alone = false;
    if (me.enabled("recreate-record")) {
      me.send<witness>(witness_id, swap_record{bad, known()});
      write_record(me.id());
    } else if (s.as == role::leader && !s.replaces) {
      me.note("starts a new epoch");
      s.replaces = bad;
      add_entry(known().epoch + 1);
    }
  }
};

member::behavior_type run_member(member::stateful_pointer<replica> self, lab::node<member> me) {
  const rules it{self->state, me};
  it.s.disk = me.disk().load<on_disk>("state").value_or(on_disk{});
  if (me.enabled("old-copy") && me.id() == 2 && it.s.disk.seen.committed > 1)
    it.s.disk = {.is = standing::old_copy};
  it.s.is_alone = me.enabled("trust-old-lock") && it.known().holder == me.id();
  it.await_peer();
  // Finds a bad record, or a lock whose response was lost.
  me.every("check", 1s, [it] { it.read_record(); });
  if (me.enabled("force") && me.id() == 2)
    me.set_timer("force", me.random(1s, 5s), [it] {
      it.adopt(it.s.disk.term + 1);
      it.s.disk.is = standing::forced;
      it.s.is_alone = it.s.wants_lock = false;
      it.save();
    });
  const auto from_peer = [it](const auto& message) {
    if (it.accepts(message.term))
      it.on(message);
  };
  return {[=](const request_vote& message) { from_peer(message); },
          [=](const vote& message) { from_peer(message); },
          [=](const append& message) { from_peer(message); },
          [=](const appended& message) { from_peer(message); },
          [=](const removed& message) { from_peer(message); },
          [it](const swap_result& message) { it.on(message); }};
}

/// A lone leader answers reads from its own state, so it must have every commit.
bool keeps_commits(entries& ever, const lab::world& w) {
  for (const auto& [id, s] : w.states<replica>()) {
    const auto& log = s.disk.log;
    const auto common =
      static_cast<std::size_t>(std::ranges::mismatch(ever, log).in1 - ever.begin());
    const bool needs_all = s.as == role::leader && (s.is_alone || s.disk.term >= ever.back().term);
    if (common < (needs_all ? ever.size() : std::min(ever.size(), s.committed)))
      return false;
    while (ever.size() < s.committed)
      ever.push_back(log[ever.size()]);
  }
  return true;
}

int main(int argc, char** argv) {
  lab::experiment e{"witness"};
  e.add_nodes("m", 2, run_member);
  e.add_nodes("witness", 1, run_witness, {.reliable = true});
  e.merge_equal_states<replica>();
  e.merge_equal_states<record>();
  e.add_switch("rewrite", "Another writer puts the first record again, as an undo does.");
  e.add_switch("old-copy", "After a release, m2 restarts on its first disk.");
  e.add_switch("force", "m2 becomes a new cluster, and tells m1 that it was removed.");
  e.add_switch("grow", "m1 starts as the only voter, and promotes m2.");
  e.add_switch("trust-rewritten", "Ignore the key's version.");
  e.add_switch("ignore-log-end", "Take the lock with a log that ends before the stored index.");
  e.add_switch("ignore-removal", "Keep trying to act alone after a removal.");
  e.add_switch("early-record", "Create the record before the promotion is on disk.");
  e.add_switch("stale-vote", "Take the lock although the peer has it.");
  e.add_switch("early-release", "Release the lock before the peer has caught up.");
  e.add_switch("write-after-release", "Act alone until the release is confirmed.");
  e.add_switch("trust-old-lock", "Act alone after a restart, without a new write.");
  e.add_switch("recreate-record", "Create a missing record without the peer.");
  e.add_switch("restore", "The witness returns to its first record instead of losing it.");
  e.always("no commit is lost", entries{entry{}}, keeps_commits);
  e.always(
    "one leader per term", std::map<int, lab::node_id>{}, [](auto& leaders, const lab::world& w) {
      return std::ranges::all_of(w.states<replica>(), [&](const auto& node) {
        return node.state.as != role::leader
               || leaders.try_emplace(node.state.disk.term, node.id).first->second == node.id;
      });
    });
  e.always("a removed member never acts alone", [](const lab::world& w) {
    return std::ranges::none_of(w.states<replica>(), [](const auto& node) {
      return node.state.is_alone && node.state.disk.is == standing::forced_out;
    });
  });
  e.eventually("the pair has a leader, and a free lock of its epoch", [](const lab::world& w) {
    const auto& stored = w.states<record>().front().state;
    return std::ranges::any_of(w.states<replica>(), [&](const auto& node) {
      const auto& log = node.state.disk.log;
      return node.state.disk.is != standing::in_pair
             || (stored.holder == 0 && node.state.committed == log.size()
                 && log.back().epoch == stored.epoch);
    });
  });
  e.sometimes("a member leads alone after a release", [](const lab::world& w) {
    return std::ranges::any_of(w.states<replica>(), [](const auto& node) {
      return node.state.is_alone && node.state.as == role::leader
             && node.state.disk.seen.generation > 2;
    });
  });
  e.sometimes("a lost record is replaced",
              [](const lab::world& w) { return w.count(&record::epoch, 2) == 1; });
  return e.main(argc, argv);
}
