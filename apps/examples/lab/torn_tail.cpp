// How members elect a leader when the last write of a log is unreadable. A member cannot tell a
// write that a power cut has torn from one that it acknowledged, and that was damaged later:
//
// 1. It votes only for a candidate that has the write, and does not campaign.
// 2. It drops the write once so many members lack it that no quorum can have had it.
// 3. It also drops it if another member's write is torn too, and no leader appears for a while.
//
// The log has one entry, which n1 sends in term 1. Only the disk of n2 damages what it has stored.
// Each switch breaks a rule.

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace lab = troupe::lab;

constexpr lab::node_id first_leader = 1;
constexpr lab::node_id bad_disk = 2;

struct append {
  TROUPE_LAB_FIELDS(append);
};

struct stored {
  TROUPE_LAB_FIELDS(stored);
};

struct request_vote {
  int term = 0;
  bool has_entry = false;
  TROUPE_LAB_FIELDS(request_vote, term, has_entry);
};

struct vote {
  int term = 0;
  TROUPE_LAB_FIELDS(vote, term);
};

struct torn {
  TROUPE_LAB_FIELDS(torn);
};

using member =
  caf::typed_actor<caf::reacts_to<append>, caf::reacts_to<stored>, caf::reacts_to<request_vote>,
                   caf::reacts_to<vote>, caf::reacts_to<torn>>;

/// Survives a crash.
struct durable {
  int term = 0;
  bool has_entry = false;
  /// The entry's write has begun, and cannot be read.
  bool is_torn = false;
  auto operator<=>(const durable&) const = default;
  TROUPE_LAB_FIELDS(durable, term, has_entry, is_torn);
};

struct member_state {
  durable disk;
  bool waits = false;
  bool is_acknowledged = false;
  bool leads = false;
  /// The members that have the entry, and those whose logs are whole but lack it.
  std::set<lab::node_id> holders;
  std::set<lab::node_id> shorter;
  int campaign_term = 0;
  auto operator<=>(const member_state&) const = default;
  TROUPE_LAB_FIELDS(member_state, disk, waits, is_acknowledged, leads);
};

void save(const member_state& s, lab::node<member> me) {
  me.disk().save("log", s.disk);
  me.disk().sync();
}

template <class Message>
void broadcast(lab::node<member> me, const Message& message) {
  for (const auto to : me.all())
    if (to != me.id())
      me.send(to, message);
}

void write_entry(member_state& s, lab::node<member> me) {
  if (s.disk.term > 1 || s.disk.has_entry || s.disk.is_torn)
    return;
  s.disk = {.term = 1, .is_torn = true};
  save(s, me);
  me.set_timer("sync", 200ms, [&s, me] {
    if (s.disk.term > 1)
      return;
    s.disk = {.term = 1, .has_entry = true};
    save(s, me);
    me.send(first_leader, stored{});
  });
}

void start(member_state& s, lab::node<member> me) {
  const auto found = me.disk().load<durable>("log");
  s.disk = found.value_or(durable{});
  if (s.disk.has_entry && me.id() == bad_disk) {
    s.disk = {.term = s.disk.term, .is_torn = true};
    save(s, me);
  }
  s.waits = s.disk.is_torn && !me.enabled("trust-torn-tail");
  if (!found && me.id() == first_leader) {
    write_entry(s, me);
    broadcast(me, append{});
  }
  me.every("campaign", me.random(400ms, 800ms), [&s, me] {
    if (s.waits)
      return broadcast(me, torn{});
    s.campaign_term = s.disk.term = std::max(s.disk.term, 1) + 1;
    save(s, me);
    broadcast(me, request_vote{s.disk.term, s.disk.has_entry});
  });
}

member::behavior_type run_member(member::stateful_pointer<member_state> self,
                                 lab::node<member> me) {
  auto& s = self->state;
  start(s, me);
  return {
    [&s, me](append) { write_entry(s, me); },
    [&s, me](stored) {
      s.holders.insert(me.sender());
      s.is_acknowledged = s.holders.size() >= 2;
    },
    [&s, me](const request_vote& request) {
      if (!request.has_entry)
        s.shorter.insert(me.sender());
      s.waits = s.waits && s.shorter.size() < 2;
      if (request.term <= s.disk.term)
        return;
      s.disk.term = request.term;
      save(s, me);
      if (request.has_entry || (!s.disk.has_entry && !s.waits))
        me.send(me.sender(), vote{request.term});
    },
    [&s](vote granted) { s.leads = s.leads || granted.term == s.campaign_term; },
    [&s, me](torn) {
      if (s.waits && !me.enabled("never-drop"))
        me.set_timer("grace", 300ms, [&s] { s.waits = false; });
    },
  };
}

int main(int argc, char** argv) {
  lab::experiment e{"torn_tail", {.faults = {"loss", "delay", "partition", "crash"}}};
  e.add_nodes("n", 3, run_member);
  e.add_switch("trust-torn-tail", "Take an unreadable write for one that was never acknowledged.");
  e.add_switch("never-drop", "Keep waiting although another member's write is torn too.");
  // Damage beside a torn write looks like a power cut, so rule 3 can lose the entry then.
  e.always("one damaged tail loses no acknowledged write",
           std::pair{false, std::set<lab::node_id>{}}, [](auto& memory, const lab::world& w) {
             auto& [is_acknowledged, torn_ones] = memory;
             bool leader_lacks_it = false;
             for (const auto& node : w.states<member_state>()) {
               is_acknowledged = is_acknowledged || node.state.is_acknowledged;
               if (node.state.waits)
                 torn_ones.insert(node.id);
               leader_lacks_it =
                 leader_lacks_it || (node.state.leads && !node.state.disk.has_entry);
             }
             return !is_acknowledged || !leader_lacks_it || torn_ones.size() > 1;
           });
  e.eventually("a leader is elected",
               [](const lab::world& w) { return w.count(&member_state::leads, true) > 0; });
  e.sometimes("a member with a torn tail leads", [](const lab::world& w) {
    return std::ranges::any_of(w.states<member_state>(), [](const auto& node) {
      return node.state.leads && node.state.disk.is_torn;
    });
  });
  return e.main(argc, argv);
}
