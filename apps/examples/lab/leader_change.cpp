// How a member applies a client's write exactly once while leaders change and messages are lost.
// The member is the write's origin. It proposes the write again only when it has proof that the
// last attempt can never commit:
//
// 1. Each attempt has a new counter and names a term. Only the leader of that term appends it.
// 2. Terms never fall along the log, so an attempt is lost once an entry of a later term commits.
// 3. If an attempt is overdue, the origin proposes a barrier: an empty entry with a higher counter.
//    The leader refuses lower counters from then on, so the attempt is lost if the barrier commits.
// 4. A refused attempt is lost.
//
// The node `quorum` stands for the rest of Raft: it grants terms, and commits the entries of the
// newest leader in order. Links never duplicate a message, as the server's do not. Each switch
// breaks a rule.

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace lab = troupe::lab;

constexpr lab::node_id origin_id = 1;
constexpr lab::node_id quorum_id = 2;

struct entry {
  int term = 0;
  int counter = 0; // 0: the entry that opens a term.
  bool is_write = false;
  auto operator<=>(const entry&) const = default;
  TROUPE_LAB_FIELDS(entry, term, counter, is_write);
};

using entries = std::vector<entry>;

struct forward {
  entry what;
  TROUPE_LAB_FIELDS(forward, what);
};

struct refusal {
  int counter = 0;
  TROUPE_LAB_FIELDS(refusal, counter);
};

struct append {
  entries log;
  TROUPE_LAB_FIELDS(append, log);
};

struct committed {
  lab::node_id leader = 0;
  entries log;
  auto operator<=>(const committed&) const = default;
  TROUPE_LAB_FIELDS(committed, leader, log);
};

using campaign = caf::atom_constant<caf::atom("campaign")>;
using refresh = caf::atom_constant<caf::atom("refresh")>;
using origin = caf::typed_actor<caf::reacts_to<committed>, caf::reacts_to<refusal>>;
using quorum =
  caf::typed_actor<caf::reacts_to<campaign>, caf::reacts_to<append>, caf::reacts_to<refresh>>;
using leader = caf::typed_actor<caf::reacts_to<committed>, caf::reacts_to<forward>>;

int term_of(const entries& log) {
  return log.empty() ? 0 : log.back().term;
}

quorum::behavior_type run_quorum(quorum::stateful_pointer<committed> self, lab::node<quorum> me) {
  auto& s = self->state;
  return {
    [&s, me](campaign) {
      s.leader = me.sender();
      s.log.push_back({.term = term_of(s.log) + 1});
      me.send<leader>(s.leader, s);
      me.send<origin>(origin_id, s);
    },
    [&s, me](const append& request) {
      if (term_of(request.log) != term_of(s.log) || request.log.size() <= s.log.size())
        return;
      s.log = request.log;
      me.send<origin>(origin_id, s);
    },
    [&s, me](refresh) { me.send<origin>(origin_id, s); },
  };
}

/// Lost in a crash. A deposed leader goes on appending, and commits nothing.
struct leadership {
  entries log;
  int barrier = 0;
  auto operator<=>(const leadership&) const = default;
  TROUPE_LAB_FIELDS(leadership, log, barrier);
};

leader::behavior_type run_leader(leader::stateful_pointer<leadership> self, lab::node<leader> me) {
  auto& s = self->state;
  me.every("campaign", 300ms * me.id(), [me] { me.send<quorum>(quorum_id, campaign::value); });
  return {
    [&s](const committed& elected) {
      if (term_of(elected.log) > term_of(s.log))
        s = {.log = elected.log};
    },
    [&s, me](const forward& request) {
      const auto [term, counter, is_write] = request.what;
      if (s.log.empty() || (term != term_of(s.log) && !me.enabled("ignore-term")))
        return me.send<origin>(origin_id, refusal{counter});
      if (counter < s.barrier && !me.enabled("ignore-barrier"))
        return me.send<origin>(origin_id, refusal{counter});
      s.barrier = is_write ? s.barrier : counter;
      s.log.push_back({term_of(s.log), counter, is_write});
      me.send<quorum>(quorum_id, append{s.log});
    },
  };
}

struct pending_write {
  committed known;
  int counter = 0;
  /// The attempt whose outcome is open; its counter is 0 if there is none.
  entry attempt;
  int attempts = 0;
  bool is_applied = false;
  auto operator<=>(const pending_write&) const = default;
  TROUPE_LAB_FIELDS(pending_write, attempt, attempts, is_applied);
};

void propose(bool is_write, pending_write& s, lab::node<origin> me) {
  if (s.is_applied || s.known.leader == 0)
    return;
  const entry next{term_of(s.known.log), ++s.counter, is_write};
  if (is_write) {
    s.attempt = next;
    ++s.attempts;
  }
  me.send<leader>(s.known.leader, forward{next});
}

origin::behavior_type run_origin(origin::stateful_pointer<pending_write> self,
                                 lab::node<origin> me) {
  auto& s = self->state;
  me.every("overdue", 200ms, [&s, me] {
    if (!s.is_applied)
      me.send<quorum>(quorum_id, refresh::value);
    propose(s.attempt.counter == 0 || me.enabled("repeat-on-timeout"), s, me);
  });
  return {
    [&s, me](const committed& news) {
      if (news.log.size() <= s.known.log.size())
        return;
      s.known = news;
      s.is_applied = std::ranges::any_of(news.log, &entry::is_write);
      const auto& last = news.log.back();
      if (s.attempt.counter == 0 || last.term > s.attempt.term || last.counter > s.attempt.counter)
        propose(true, s, me);
    },
    [&s](refusal refused) {
      if (refused.counter == s.attempt.counter)
        s.attempt = {};
    },
  };
}

int main(int argc, char** argv) {
  lab::experiment e{"leader_change",
                    {.faults = {"loss", "delay", "reordering", "partition", "one_way_partition",
                                "crash", "pause", "hold"}}};
  e.add_nodes("origin", 1, run_origin, {.reliable = true});
  e.add_nodes("quorum", 1, run_quorum, {.reliable = true});
  e.add_nodes("n", 2, run_leader);
  e.merge_equal_states<pending_write>();
  e.merge_equal_states<committed>();
  e.merge_equal_states<leadership>();
  e.add_switch("ignore-term", "Append a proposal in any term.");
  e.add_switch("ignore-barrier", "Append a proposal that a barrier has overtaken.");
  e.add_switch("repeat-on-timeout", "Repeat an overdue write without a barrier.");
  e.always("the write is applied at most once", [](const lab::world& w) {
    return std::ranges::all_of(w.states<committed>(), [](const auto& node) {
      return std::ranges::count_if(node.state.log, &entry::is_write) <= 1;
    });
  });
  e.eventually("the write is applied",
               [](const lab::world& w) { return w.count(&pending_write::is_applied, true) == 1; });
  e.sometimes("a later attempt is applied", [](const lab::world& w) {
    return std::ranges::any_of(w.states<pending_write>(), [](const auto& node) {
      return node.state.is_applied && node.state.attempts > 1;
    });
  });
  return e.main(argc, argv);
}
