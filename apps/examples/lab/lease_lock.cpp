// A lock on Troupe guards a resource. A worker takes the lock, writes, works for a while, writes
// again and releases it. The lock is a lease, so it expires while its holder is paused. The holder
// then resumes and writes after the next holder. The resource rejects that write by its fencing
// token, which grows with each holder. With --no-fencing it accepts the write.

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace kv = troupe::kv;
namespace lab = troupe::lab;

struct update {
  std::int64_t token = 0;
  TROUPE_LAB_FIELDS(update, token);
};

using resource = caf::typed_actor<caf::reacts_to<update>>;
using worker = caf::typed_actor<caf::reacts_to<kv::lease_lost>>;

struct content {
  std::int64_t written_by = 0; // The token of the last accepted write.
  std::int64_t highest = 0;
  int rejected = 0;
  TROUPE_LAB_FIELDS(content, written_by, highest, rejected);
};

resource::behavior_type guard(resource::stateful_pointer<content> self, lab::node<resource> me) {
  return {[=](const update& write) {
    auto& state = self->state;
    const bool is_stale = write.token < state.highest;
    if (is_stale && !me.enabled("no-fencing")) {
      me.note("rejects the write of an earlier holder");
      ++state.rejected;
      return;
    }
    if (is_stale)
      me.note("accepts the write of an earlier holder");
    state.written_by = write.token;
    state.highest = std::max(state.highest, write.token);
  }};
}

struct holder {
  std::int64_t token = 0; // 0 without the lock.
  troupe::client_actor store = {};
  TROUPE_LAB_FIELDS(holder, token);
};

void take_turn(worker::stateful_pointer<holder> self, lab::node<worker> me) {
  const auto rest = [=] { me.set_timer("rest", 100ms, [=] { take_turn(self, me); }); };
  const auto on_error = [=](const caf::error&) { rest(); };
  const auto on_locked = [=](const kv::acquired& lock) {
    me.note("holds the lock");
    self->state.token = lock.fencing_token;
    me.broadcast<resource>(update{lock.fencing_token});
    me.set_timer("work", 700ms, [=] {
      me.note("writes and releases the lock");
      me.broadcast<resource>(update{std::exchange(self->state.token, 0)});
      self->request(self->state.store, caf::infinite, kv::release{lock.lease})
        .then([=](kv::done) { rest(); }, on_error);
    });
  };
  self->request(self->state.store, caf::infinite, kv::lock{.name = "lock", .ttl = 1s})
    .then(on_locked, on_error);
}

worker::behavior_type work(worker::stateful_pointer<holder> self, lab::node<worker> me) {
  self->state.store = lab::connect(me);
  take_turn(self, me);
  return {[=](const kv::lease_lost&) {
    me.note("learns that its lease has expired");
    if (std::exchange(self->state.token, 0) != 0) {
      me.cancel_timer("work");
      take_turn(self, me);
    }
  }};
}

int main(int argc, char** argv) {
  lab::experiment e{
    "lease lock", {.faults = {"pause", "crash"}, .fault_period = 3500ms, .recovery_period = 100ms}};
  e.add_nodes("worker", 2, work);
  e.add_nodes("resource", 1, guard, {.reliable = true});
  e.add_troupe();
  e.add_switch("no-fencing", "The resource ignores the fencing token.");
  e.always("no holder overwrites a later one", [](const lab::world& w) {
    return w.values(&content::written_by) == w.values(&content::highest);
  });
  e.sometimes("a stale write is rejected",
              [](const lab::world& w) { return w.count(&content::rejected, 1) == 1; });
  return e.main(argc, argv);
}
