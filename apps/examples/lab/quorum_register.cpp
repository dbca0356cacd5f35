// Quorum register (Attiya, Bar-Noy and Dolev): a write stores its value on a majority of the
// replicas. A read asks a majority, takes the newest value, and writes that back to a majority
// before it returns. The one writer counts upwards, so a value is its own timestamp.
//
// With --skip-write-back, a read can return a value that only one replica has yet. A later read
// asks the other two, and goes back in time.

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace lab = troupe::lab;
using model = lab::register_model;

struct holds {
  int value = 0;
  TROUPE_LAB_FIELDS(holds, value);
};

struct client_state {
  int latest = 0;
  bool saw_disagreement = false;
  TROUPE_LAB_FIELDS(client_state, latest);
};

using query = caf::atom_constant<caf::atom("query")>;
using store = caf::atom_constant<caf::atom("store")>;
using next = caf::atom_constant<caf::atom("next")>;
using replica =
  caf::typed_actor<caf::replies_to<query>::with<holds>, caf::replies_to<store, int>::with<holds>>;
using client = caf::typed_actor<caf::reacts_to<next>>;
using client_pointer = client::stateful_pointer<client_state>;

replica::behavior_type keeper(replica::stateful_pointer<holds> self, lab::node<replica> me) {
  self->state.value = me.disk().load<int>("value").value_or(0);
  return {[=](query) { return self->state; },
          [=](store, int value) {
            if (value > self->state.value) {
              self->state.value = value;
              me.disk().save("value", value);
              me.disk().sync();
            }
            return self->state;
          }};
}

// Calls `done` with the values of the first majority that responds in time, if there is one.
void ask_majority(client_pointer self, lab::node<client> me, auto done, auto... request) {
  const auto replicas = me.all<replica>();
  const auto values = std::make_shared<std::multiset<int>>();
  const auto collect = [=](holds response) {
    values->insert(response.value);
    if (values->size() == replicas.size() / 2 + 1)
      done(*values);
  };
  for (const auto id : replicas)
    self->request(me.link<replica>(id), 50ms, request...).then(collect, [](const caf::error&) {});
}

client::behavior_type writer(client_pointer self, lab::node<client> me) {
  self->send(self, next::value);
  return {[=](next) {
    const int value = me.disk().load<int>("counter").value_or(0) + 1;
    me.disk().save("counter", value);
    me.disk().sync();
    const auto write = me.invoke<model>(model::write(value));
    const auto finish = [=](const auto&) { write.complete(model::ok); };
    self->state.latest = value;
    ask_majority(self, me, finish, store::value, value);
    self->delayed_send(self, 400ms, next::value);
  }};
}

client::behavior_type reader(client_pointer self, lab::node<client> me) {
  self->delayed_send(self, me.random(20ms, 200ms), next::value);
  return {[=](next) {
    const auto read = me.invoke<model>(model::read());
    const auto write_back = [=](const std::multiset<int>& values) {
      const int newest = *values.rbegin();
      const auto finish = [=](const auto&) { read.complete(self->state.latest = newest); };
      self->state.saw_disagreement |= *values.begin() != newest;
      if (!me.enabled("skip-write-back"))
        return ask_majority(self, me, finish, store::value, newest);
      if (*values.begin() != newest)
        me.note("returns " + std::to_string(newest) + " without writing it back");
      finish(values);
    };
    ask_majority(self, me, write_back, query::value);
    self->delayed_send(self, me.random(100ms, 200ms), next::value);
  }};
}

int main(int argc, char** argv) {
  lab::experiment e{"quorum register", {.fault_period = 2s, .recovery_period = 1s}};
  e.add_nodes("replica", 3, keeper);
  e.add_nodes("writer", 1, writer);
  e.add_nodes("reader", 2, reader);
  e.add_switch("skip-write-back", "Reads return without writing their value back.");
  e.linearizable<model>("the register is linearizable");
  e.sometimes("a read finds replicas that disagree",
              [](const auto& w) { return w.count(&client_state::saw_disagreement, true) > 0; });
  e.eventually("reads return the last write",
               [](const auto& w) { return w.values(&client_state::latest).size() == 1; });
  return e.main(argc, argv);
}
