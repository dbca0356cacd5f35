// Bully election: a node leads unless a node with a higher id answers. The protocol takes silence
// for a crash, so a partition yields two leaders. It passes with --faults none.

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace lab = troupe::lab;

using elect = caf::atom_constant<caf::atom("elect")>;
using alive = caf::atom_constant<caf::atom("alive")>;
using heartbeat = caf::atom_constant<caf::atom("heartbeat")>;
using bully =
  caf::typed_actor<caf::reacts_to<elect>, caf::reacts_to<alive>, caf::reacts_to<heartbeat>>;

struct view {
  lab::node_id leader = 0;
  bool leading = false;
  TROUPE_LAB_FIELDS(view, leader, leading);
};

void campaign(view& state, lab::node<bully> me) {
  for (const auto peer : me.peers())
    if (peer > me.id())
      me.send(peer, elect::value);
  me.set_timer("timeout", 100ms, [&state, me] {
    me.note("no higher node answered: I lead");
    state = {.leader = me.id(), .leading = true};
    me.broadcast(heartbeat::value);
    me.every("timeout", 200ms, [me] { me.broadcast(heartbeat::value); });
  });
}

bully::behavior_type member(bully::stateful_pointer<view> self, lab::node<bully> me) {
  const auto wait_for_leader = [=] {
    me.set_timer("timeout", 500ms, [=] { campaign(self->state, me); });
  };
  campaign(self->state, me);
  return {[=](elect) { me.send(me.sender(), alive::value); }, [=](alive) { wait_for_leader(); },
          [=](heartbeat) {
            if (me.sender() < me.id())
              return;
            self->state = {.leader = me.sender()};
            wait_for_leader();
          }};
}

int main(int argc, char** argv) {
  lab::experiment e{"bully election", {.faults = {"partition"}}};
  e.add_nodes("n", 5, member);
  e.always("at most one leader",
           [](const lab::world& w) { return w.count(&view::leading, true) <= 1; });
  e.eventually("all follow n5", [](const lab::world& w) { return w.count(&view::leader, 5) == 5; });
  return e.main(argc, argv);
}
