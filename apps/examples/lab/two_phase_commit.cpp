// Two-phase commit: a coordinator asks all participants to prepare, and commits if all vote yes.
// It survives lost messages and restarts. But a prepared participant may neither commit nor abort
// on its own, so it blocks if the coordinator dies for good: run with --faults crash_stop.

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace lab = troupe::lab;

using prepare = caf::atom_constant<caf::atom("prepare")>;
using inquire = caf::atom_constant<caf::atom("inquire")>;

struct vote {
  bool yes = false;
  TROUPE_LAB_FIELDS(vote, yes);
};

struct transaction {
  /// "undecided", "prepared" (participants only), "committed" or "aborted".
  std::string status = "undecided";
  TROUPE_LAB_FIELDS(transaction, status);
};

using coordinator = caf::typed_actor<caf::reacts_to<inquire>>;
using participant =
  caf::typed_actor<caf::replies_to<prepare>::with<vote>, caf::reacts_to<transaction>>;

/// A status must be on disk before another node learns it.
void record(transaction& state, const lab::node_base& me, const std::string& status) {
  me.disk().save("transaction", transaction{status});
  me.disk().sync();
  state.status = status;
}

coordinator::behavior_type coordinate(coordinator::stateful_pointer<transaction> self,
                                      lab::node<coordinator> me) {
  self->state = me.disk().load<transaction>("transaction").value_or(transaction{});
  const auto decide = [=](const std::string& status) {
    record(self->state, me, status);
    me.broadcast<participant>(self->state);
  };
  const auto missing = std::make_shared<std::size_t>(me.all<participant>().size());
  const auto count = [=](vote answer) {
    if (!answer.yes)
      decide("aborted");
    else if (--*missing == 0) // The delay lets faults strike between the two phases.
      me.set_timer("commit", 500ms, [=] { decide("committed"); });
  };
  if (self->state.status == "undecided")
    for (const auto id : me.all<participant>())
      self->request(me.link<participant>(id), 400ms, prepare::value)
        .then(count, [=](const caf::error&) { decide("aborted"); });
  return {[=](inquire) {
    if (self->state.status != "undecided")
      me.send<participant>(me.sender(), self->state);
  }};
}

participant::behavior_type participate(participant::stateful_pointer<transaction> self,
                                       lab::node<participant> me) {
  self->state = me.disk().load<transaction>("transaction").value_or(transaction{});
  me.every("inquire", 700ms, [=] {
    if (self->state.status != "prepared")
      return;
    me.note("in doubt: only the coordinator can decide");
    me.broadcast<coordinator>(inquire::value);
  });
  return {[=](prepare) {
            if (self->state.status == "undecided")
              record(self->state, me, me.random(1, 10) == 1 ? "aborted" : "prepared");
            return vote{.yes = self->state.status == "prepared"};
          },
          [=](const transaction& decision) { record(self->state, me, decision.status); }};
}

int main(int argc, char** argv) {
  lab::experiment e{"two-phase commit", {.fault_period = 1s, .recovery_period = 2s}};
  e.add_nodes("participant", 3, participate);
  e.add_nodes("coordinator", 1, coordinate);
  constexpr auto status = &transaction::status;
  e.always("atomicity", [](const lab::world& w) {
    return w.count(status, "committed") == 0 || w.count(status, "aborted") == 0;
  });
  e.eventually("no participant is in doubt",
               [](const lab::world& w) { return w.count(status, "prepared") == 0; });
  e.sometimes("all commit", [](const lab::world& w) { return w.count(status, "committed") == 4; });
  e.sometimes("all abort", [](const lab::world& w) { return w.count(status, "aborted") == 4; });
  return e.main(argc, argv);
}
