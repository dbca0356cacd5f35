#include "test/support/sweep.hpp"

#include <gtest/gtest.h>
#include <troupe/lab.hpp>

namespace troupe::lab::recipe_tests {
namespace {

using namespace std::chrono_literals;

using contender = caf::typed_actor<caf::reacts_to<kv::lease_lost>>;

struct progress {
  std::string phase = "idle";
  /// Of the producer: the items that it has enqueued, and how often each was acknowledged.
  std::set<std::string> enqueued;
  std::map<std::string, std::int64_t> results;
  TROUPE_LAB_FIELDS(progress, phase, enqueued, results);
};

/// A node that runs `body`, and starts it again after each failure.
struct worker {
  contender::stateful_pointer<progress> self;
  node<contender> me;
  recipe_actor store;
  void (*body)(const worker&);

  void enter(const std::string& phase) const {
    self->state.phase = phase;
    me.note(phase);
  }

  void repeat() const {
    self->state.phase = "idle";
    me.set_timer("step", me.random(10ms, 300ms), [*this] { body(*this); });
  }

  template <class Request>
  void call(Request request, std::function<void(const typename Request::result&)> next) const {
    self->request(store, caf::infinite, std::move(request))
      .then([next](const typename Request::result& result) { next(result); },
            [*this](const caf::error&) { repeat(); });
  }

  /// Stays in `phase` for a while, and then sends `last`.
  template <class Request>
  void work(const std::string& phase, Request last) const {
    enter(phase);
    me.set_timer("step", me.random(200ms, 700ms), [*this, last] {
      enter("finishing");
      call(last, [*this](const auto&) {
        repeat();
        enter("finished");
      });
    });
  }
};

auto running(void (*body)(const worker&)) {
  return [body](contender::stateful_pointer<progress> self,
                node<contender> me) -> contender::behavior_type {
    const worker it{self, me, with_recipes(connect(me)), body};
    it.repeat();
    return {[it](const kv::lease_lost&) {
      // A slow consumer acknowledges regardless, which the claim must fence.
      if (it.self->state.phase != "consuming" && it.self->state.phase != "finishing")
        it.repeat();
    }};
  };
}

int count_in(const world& w, const std::string& phase) {
  return w.count(&progress::phase, phase);
}

void compact(const worker& it) {
  it.call(kv::get{"any"}, [it](const auto& read) {
    it.call(kv::compact{read.revision}, [it](kv::done) { it.repeat(); });
  });
}

/// There are no pauses by default: a paused node cannot notice that its lease has ended.
experiment on_troupe(const std::string& name, std::initializer_list<const char*> bugs,
                     bool pauses = false) {
  experiment e{name,
               {.faults = {"crash", "partition", "one_way_partition", pauses ? "pause" : "delay"},
                .fault_period = 4s,
                .recovery_period = 20s}};
  e.add_troupe();
  e.add_nodes("compactor", 1, running(compact));
  for (const auto* bug : bugs)
    e.add_switch(bug, "A planted bug.");
  return e;
}

void expect_pass(const experiment& e) {
  const auto result = e.run({.last_seed = troupe::test::sweep(25), .jobs = 1, .shrink = false});
  EXPECT_TRUE(result.passed()) << result;
}

/// Also checks that the same run passes without the bug.
void expect_violation(const experiment& e, const std::string& bug, const std::string& property,
                      const std::string& faults = {}) {
  const auto result =
    e.run({.last_seed = 20, .jobs = 1, .switches = {bug}, .script = faults, .shrink = false});
  ASSERT_FALSE(result.passed()) << bug;
  EXPECT_EQ(result.failure->property, property) << result;
  const auto seed = result.failure->seed;
  const auto fixed = e.run({.first_seed = seed, .last_seed = seed, .script = faults});
  EXPECT_TRUE(fixed.passed()) << fixed;
}

void use_permit(const worker& it) {
  it.call(kv::semaphore{"s", it.me.enabled("extra-permit") ? 3 : 2, 1s},
          [it](const auto& held) { it.work("holding", kv::release{held.lease}); });
}

TEST(lab_recipes, semaphore_admits_at_most_its_permits) {
  auto e = on_troupe("semaphore", {"extra-permit"});
  e.add_nodes("n", 4, running(use_permit));
  e.always("at most two hold", [](const world& w) { return count_in(w, "holding") <= 2; });
  e.eventually("two hold", [](const world& w) { return count_in(w, "holding") == 2; });
  expect_pass(e);
  expect_violation(e, "extra-permit", "at most two hold");
}

void read_or_write(const worker& it) {
  const bool writes = it.me.random(0, 1) == 0;
  const auto use = [it, writes](const kv::acquired& held) {
    it.work(writes ? "writing" : "reading", kv::release{held.lease});
  };
  if (!writes)
    it.call(kv::read_lock{"rw", 1s}, use);
  else if (it.me.enabled("ignore-readers"))
    it.call(kv::lock{"rw/write", 1s}, use);
  else
    it.call(kv::write_lock{"rw", 1s}, use);
}

TEST(lab_recipes, writer_excludes_readers_and_writers) {
  auto e = on_troupe("read-write lock", {"ignore-readers"});
  e.add_nodes("n", 4, running(read_or_write));
  e.always("a writer is alone", [](const world& w) {
    return count_in(w, "writing") <= (count_in(w, "reading") == 0 ? 1 : 0);
  });
  e.sometimes("readers share", [](const world& w) { return count_in(w, "reading") > 1; });
  e.eventually("a writer holds", [](const world& w) { return count_in(w, "writing") == 1; });
  expect_pass(e);
  expect_violation(e, "ignore-readers", "a writer is alone");
}

/// Arrives only once, because the key of an earlier attempt would count as a participant.
void pass_barrier(const worker& it) {
  if (it.me.disk().load<bool>("arrived"))
    return;
  it.me.disk().save("arrived", true);
  it.me.disk().sync();
  it.me.set_timer("step", it.me.random(500ms, 2s), [it] {
    it.enter("arrived");
    it.call(kv::enter_barrier{"b", it.me.enabled("open-early") ? 2 : 3, 2s},
            [it](const auto& held) {
              if (it.me.enabled("leave-early"))
                it.work("inside", kv::release{held.lease});
              else
                it.work("inside", kv::leave_barrier{held});
            });
  });
}

TEST(lab_recipes, barrier_is_entered_and_left_together) {
  auto e = on_troupe("double barrier", {"open-early", "leave-early"});
  e.add_nodes("n", 3, running(pass_barrier));
  e.always("all arrive first", [arrived = std::set<node_id>{}](const world& w) mutable {
    for (const auto& each : w.states<progress>())
      if (each.state.phase == "arrived")
        arrived.insert(each.id);
    return count_in(w, "inside") == 0 || arrived.size() == 3;
  });
  e.always("all finish first", [](const world& w) {
    return count_in(w, "finished") == 0 || count_in(w, "inside") == 0;
  });
  e.sometimes("all leave", [](const world& w) { return count_in(w, "finished") == 3; });
  e.eventually("none is stuck", [](const world& w) {
    return count_in(w, "finishing") == 0 && count_in(w, "arrived") < 3;
  });
  expect_pass(e);
  expect_violation(e, "open-early", "all arrive first");
  expect_violation(e, "leave-early", "all finish first");
}

void produce(const worker& it) {
  if (it.self->state.enqueued.size() < 8)
    return it.call(kv::enqueue{"q"}, [it](const auto& item) {
      it.self->state.enqueued.insert("done/" + item.key);
      it.repeat();
    });
  it.call(kv::range{kv::prefix("done/")}, [it](const auto& read) {
    for (const auto& result : read.entries)
      it.self->state.results[result.key] = result.version;
    it.repeat();
  });
}

void consume(const worker& it) {
  it.call(kv::claim{"q", 1s}, [it](const kv::claimed& job) {
    const kv::put result{"done/" + job.item.key};
    if (it.me.enabled("remove-on-delivery"))
      it.call(kv::acknowledge{job},
              [it, result](kv::done) { it.work("consuming", kv::txn{}.then(result)); });
    else if (it.me.enabled("no-fencing"))
      it.work("consuming", kv::txn{}.then(kv::erase{job.item.key}, result));
    else
      it.work("consuming", kv::acknowledge{job, {result}});
  });
}

TEST(lab_recipes, each_item_is_acknowledged_exactly_once) {
  auto e = on_troupe("work queue", {"remove-on-delivery", "no-fencing"}, true);
  e.add_nodes("n", 3, running(consume));
  e.add_nodes("producer", 1, running(produce), {.reliable = true});
  e.always("at most once", [](const world& w) {
    for (const auto& each : w.states<progress>())
      for (const auto& [key, count] : each.state.results)
        if (count > 1)
          return false;
    return true;
  });
  e.eventually("at least once", [](const world& w) {
    const auto nodes = w.states<progress>();
    const auto& producer = nodes.back().state;
    return !producer.results.empty()
           && std::ranges::all_of(producer.enqueued,
                                  [&](const auto& key) { return producer.results.contains(key); });
  });
  expect_pass(e);
  expect_violation(e, "remove-on-delivery", "at least once", "2000 crash nodes=n2,n3,n4 lasts=100");
  expect_violation(e, "no-fencing", "at most once", "1500 pause nodes=n2,n3 lasts=2400");
}

} // namespace
} // namespace troupe::lab::recipe_tests
