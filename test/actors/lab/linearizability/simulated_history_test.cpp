#include "actors/lab/core/simulation.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <troupe/lab/experiment.hpp>

namespace troupe::lab {
namespace {

using namespace std::chrono_literals;
using try_lock = caf::atom_constant<caf::atom("try_lock")>;
using lock_server = caf::typed_actor<caf::replies_to<try_lock>::with<bool>>;
using lock_client = caf::typed_actor<caf::reacts_to<try_lock>>;

struct lock_state {
  node_id holder = 0;
};

/// Keeps the holder in memory only, so a crash frees the lock.
lock_server::behavior_type serve_lock(lock_server::stateful_pointer<lock_state> self,
                                      node<lock_server> me) {
  return {[=](try_lock) {
    if (self->state.holder == 0)
      self->state.holder = me.sender();
    return self->state.holder == me.sender();
  }};
}

/// Node 2 asks after 2 s, and node 3 after 3 s.
lock_client::behavior_type take_lock(lock_client::stateful_pointer<lock_state> self,
                                     node<lock_client> me) {
  self->delayed_send(self, me.id() * 1s, try_lock::value);
  return {[=](try_lock) {
    const auto call = me.invoke<lock_model>(lock_model::acquire(me.id()));
    self->request(me.link<lock_server>(1), 100ms, try_lock::value)
      .then([=](bool granted) { call.complete(granted); }, [](const caf::error&) {});
  }};
}

detail::run_result run_lock(std::vector<fault> faults) {
  experiment subject{"lock"};
  subject.add_nodes("server", 1, serve_lock);
  subject.add_nodes("client", 2, take_lock);
  subject.linearizable<lock_model>("one holder");
  subject.linearizable<register_model>("never used");
  sim::trace trace;
  return detail::simulate(subject.definition(), {.faults = std::move(faults)}, trace);
}

TEST(simulated_history, a_lock_server_that_forgets_its_holder_is_not_linearizable) {
  EXPECT_FALSE(run_lock({}).violation);
  const auto found =
    run_lock({{.at = 2500ms, .kind = "crash", .nodes = {1}, .lasts = 100ms}}).violation;
  ASSERT_TRUE(found);
  EXPECT_EQ(found->property, "one holder");
  EXPECT_EQ(found->explanation, "\"client3: acquire(3) -> true\" fits no order of the operations. "
                                "The model allows only false there.\n"
                                "Completed before it began:\n"
                                "  client2: acquire(2) -> true");
  EXPECT_GT(found->at, 3s);
  EXPECT_LT(found->at, 3100ms);
}

TEST(simulated_history, a_check_counts_as_reached_only_if_one_of_its_operations_completes) {
  EXPECT_THAT(run_lock({}).reached, testing::ElementsAre(true, false));
  EXPECT_THAT(run_lock({{.kind = "crash", .nodes = {1}, .lasts = 5s}}).reached,
              testing::ElementsAre(false, false));
}

} // namespace
} // namespace troupe::lab
