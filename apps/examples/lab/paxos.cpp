// Single-decree Paxos: three nodes each propose a value, and all decide the same one. A node gets a
// majority to promise to ignore lower ballots, and then to accept its proposal. Two majorities
// share a node, so a promise reports any value that may be decided already. Two values are decided
// if proposers ignore that report (--ignore-promised-value), or if a crash erases it (--no-sync).

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace lab = troupe::lab;

const std::vector<std::string> own_values{"apple", "banana", "cherry"};
constexpr std::size_t majority = 2;

struct prepare {
  unsigned ballot = 0;
  TROUPE_LAB_FIELDS(prepare, ballot);
};

struct proposal {
  unsigned ballot = 0;
  std::string value;
  auto operator<=>(const proposal&) const = default;
  TROUPE_LAB_FIELDS(proposal, ballot, value);
};

/// An acceptor's state on disk, and its answer to `prepare`.
struct promise {
  unsigned ballot = 0;
  proposal accepted;
  auto operator<=>(const promise&) const = default;
  TROUPE_LAB_FIELDS(promise, ballot, accepted);
};

using accepted = caf::atom_constant<caf::atom("accepted")>;
using paxos = caf::typed_actor<caf::reacts_to<prepare>, caf::reacts_to<promise>,
                               caf::reacts_to<proposal>, caf::reacts_to<accepted, proposal>>;

struct synod {
  promise acceptor;
  proposal mine;
  std::map<lab::node_id, proposal> promises;
  std::map<unsigned, std::set<lab::node_id>> accepted_by;
  std::string decided;
  auto operator<=>(const synod&) const = default;
  TROUPE_LAB_FIELDS(synod, acceptor, decided);
};

void persist(const promise& acceptor, lab::node<paxos> me) {
  me.disk().save("acceptor", acceptor);
  if (!me.enabled("no-sync"))
    me.disk().sync();
}

void propose_after(lab::duration backoff, synod& s, lab::node<paxos> me) {
  me.set_timer("propose", me.random(backoff / 10, backoff), [=, &s] {
    // A ballot ends in its node's id, and is on disk before use, so it is never used twice.
    s.acceptor.ballot = (s.acceptor.ballot / 10 + 1) * 10 + me.id();
    persist(s.acceptor, me);
    s.mine = {s.acceptor.ballot, own_values.at(me.id() - 1)};
    s.promises.clear();
    for (const auto id : me.all())
      me.send(id, prepare{s.mine.ballot});
    propose_after(std::min<lab::duration>(2 * backoff, 1s), s, me);
  });
}

paxos::behavior_type member(paxos::stateful_pointer<synod> self, lab::node<paxos> me) {
  auto& s = self->state;
  s.acceptor = me.disk().load<promise>("acceptor").value_or(promise{});
  propose_after(50ms, s, me);
  return {
    [&s, me](prepare request) {
      s.acceptor.ballot = std::max(s.acceptor.ballot, request.ballot);
      persist(s.acceptor, me);
      me.send(me.sender(), s.acceptor);
    },
    [&s, me](const promise& reply) {
      s.acceptor.ballot = std::max(s.acceptor.ballot, reply.ballot); // To outbid it next time.
      if (reply.ballot != s.mine.ballot || !s.promises.emplace(me.sender(), reply.accepted).second
          || s.promises.size() != majority)
        return;
      proposal latest;
      for (const auto& [id, reported] : s.promises)
        latest = reported.ballot > latest.ballot ? reported : latest;
      if (latest.ballot != 0 && me.enabled("ignore-promised-value"))
        me.note("ignores the promised value " + latest.value);
      else if (latest.ballot != 0)
        s.mine.value = latest.value;
      for (const auto id : me.all())
        me.send(id, s.mine);
    },
    [&s, me](const proposal& offer) {
      if (offer.ballot < s.acceptor.ballot)
        return;
      s.acceptor = {offer.ballot, offer};
      persist(s.acceptor, me);
      for (const auto id : me.all())
        me.send(id, accepted::value, offer);
    },
    [&s, me](accepted, const proposal& offer) {
      s.accepted_by[offer.ballot].insert(me.sender());
      if (s.accepted_by[offer.ballot].size() < majority || s.decided == offer.value)
        return;
      s.decided = offer.value;
      me.note("decides " + s.decided);
      me.cancel_timer("propose");
    },
  };
}

int main(int argc, char** argv) {
  lab::experiment e{"paxos", {.fault_period = 1s}};
  e.add_nodes("n", 3, member);
  e.merge_equal_states<synod>();
  e.add_switch("ignore-promised-value", "Propose one's own value whatever the promises report.");
  e.add_switch("no-sync", "Reply without syncing the acceptor's state.");
  e.always("agreement", std::set<std::string>{}, [](auto& ever, const lab::world& w) {
    ever.merge(w.values(&synod::decided)); // Remembers the decisions of nodes that crash.
    return ever.size() - ever.count("") <= 1;
  });
  e.always("validity", [](const lab::world& w) {
    return std::ranges::all_of(w.values(&synod::decided), [](const std::string& value) {
      return value.empty() || std::ranges::count(own_values, value) == 1;
    });
  });
  e.eventually("every node decides", [](const lab::world& w) {
    return w.states<synod>().size() == 3 && w.count(&synod::decided, "") == 0;
  });
  e.sometimes("a proposer adopts another's value", [](const lab::world& w) {
    return std::ranges::any_of(w.states<synod>(), [](const auto& node) {
      return node.state.mine.ballot != 0 && node.state.mine.value != own_values.at(node.id - 1);
    });
  });
  return e.main(argc, argv);
}
