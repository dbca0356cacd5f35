// The applier and the store actor under the test scheduler. The store actor is "blocked" for as
// long as a test does not step it.
#include "actors/apply/applier.hpp"
#include "messages/bootstrap_record.hpp"
#include "messages/command.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/storage_error.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/forwarding_engine.hpp"
#include "test/support/hand_clock.hpp"
#include "test/support/recorder.hpp"

#include <gmock/gmock.h>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::apply {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

constexpr apply_identity this_member{{11}, {7}, {3}};

class breakable_engine final : public test::forwarding_engine {
public:
  using forwarding_engine::forwarding_engine;

  void write(storage::write_batch& batch) override {
    if (broken)
      throw storage::storage_error{errc::io_error, "write failed"};
    forwarding_engine::write(batch);
  }

  bool broken = false;
};

/// Declared before the actors, which use it until they end.
struct applier_data {
  storage::memory_disk disk;
  storage::memory_engine memory{disk, "state"};
  breakable_engine engine{memory};
  mvcc::store store{engine};
  std::vector<bootstrap_id> saved_ids;
};

struct applier_test : applier_data, test::actor_fixture {
  applier_test() {
    own(listener.actor);
    auto machine = std::make_shared<store_host>(
      store_host{{store, this_member}, [this](bootstrap_id id) { saved_ids.push_back(id); }});
    apply_core loop{this_member, machine->core.overview(), {{}, {}}};
    writer = own(system.spawn(store_behavior, machine));
    keeper =
      own(system.spawn(store_keeper_behavior,
                       std::make_shared<store_keeper_host>(store, engine, time, flush_policy{})));
    applier = own(system.spawn(
      applier_behavior, std::make_shared<applier_host>(std::move(loop), writer, keeper, time)));
    send(applier, service::edge_joined{0, listener.actor});
    send(applier, follow_applied{listener.actor});
    send(applier, watched_by{listener.actor, {}});
    send(applier, raft_status{.role = raft_role::leader, .term = term, .leader = {7}});
    tick_at(0s);
    run();
    *listener.seen = {};
  }

  /// A client waits for this proposal; its stream number is the counter.
  void await(std::uint64_t counter, std::chrono::nanoseconds deadline) {
    const call_id call{.stream = static_cast<std::int32_t>(counter)};
    send(
      applier,
      await_applied{
        {{.counter = counter, .call = call, .deadline = time_point{deadline}, .is_bound = false}}});
  }

  void commit(entry_kind kind, std::uint64_t counter, blob payload) {
    index = index + 1;
    const entry_origin origin{this_member.member, this_member.boot, counter};
    send(applier, committed{{{{term, index}, kind, origin, std::move(payload)}}});
  }

  void commit_put(std::uint64_t counter) {
    etcdserverpb::PutRequest put;
    put.set_key("k");
    commit(entry_kind::command, counter,
           encode_command(command_kind::put, put.SerializeAsString()));
  }

  void run_without_store() {
    while (step(applier) || step(listener.actor)) {
    }
  }

  void tick_at(std::chrono::nanoseconds now) {
    time->at = time_point{now};
    send(applier, tick{});
    run_without_store();
  }

  /// Takes the responses so far: the stream number and the error of each.
  std::vector<std::pair<int, errc>> responses() {
    std::vector<std::pair<int, errc>> result;
    while (const auto batch = listener.take<rpc_answers>())
      for (const auto& answer : batch->answers)
        result.emplace_back(answer.call.stream, answer.error);
    return result;
  }

  std::shared_ptr<test::hand_clock> time = std::make_shared<test::hand_clock>();
  /// Stands in for the edge, the hub and the service, so that its mailbox shows their order.
  test::recorder<rpc_answers, applied, watch::publish> listener{system};
  store_actor writer;
  store_keeper_actor keeper;
  applier_actor applier;
  term_t term{2};
  log_index index;
};

TEST_F(applier_test, waiting_writes_time_out_while_the_store_actor_is_blocked) {
  await(1, 7s);
  commit_put(1);
  run_without_store();
  await(2, 8s);
  commit_put(2);
  await(3, 9s);
  await(4, 20s);
  commit_put(4);
  tick_at(6s);
  EXPECT_THAT(responses(), IsEmpty());
  tick_at(7s);
  EXPECT_THAT(responses(), ElementsAre(Pair(1, errc::timeout))) << "in flight";
  tick_at(8s);
  EXPECT_THAT(responses(), ElementsAre(Pair(2, errc::timeout))) << "queued";
  tick_at(9s);
  EXPECT_THAT(responses(), ElementsAre(Pair(3, errc::timeout))) << "not committed";
  EXPECT_EQ(store.revision(), 1);

  run();
  EXPECT_THAT(responses(), ElementsAre(Pair(4, errc::none))) << "no second response";
  EXPECT_EQ(store.revision(), 4) << "writes that timed out are still applied";
}

TEST_F(applier_test, a_blocked_store_actor_has_one_message_and_raft_sees_no_progress) {
  for (int i = 1; i <= 50; ++i) {
    commit_put(0);
    tick_at(i * 100ms);
  }
  EXPECT_THAT(listener.all<applied>(), IsEmpty());
  EXPECT_TRUE(step(writer));
  EXPECT_FALSE(step(writer));
  EXPECT_EQ(store.applied().index, log_index{1});
  run();
  ASSERT_EQ(listener.all<applied>().size(), 2U) << "the backlog is one batch";
  EXPECT_EQ(listener.all<applied>().back().upto.index, log_index{50});
}

TEST_F(applier_test, publishes_events_then_the_applied_index_then_responses) {
  await(1, 7s);
  commit_put(1);
  run_without_store();
  ASSERT_TRUE(step(writer));
  ASSERT_TRUE(step(applier));
  ASSERT_TRUE(step(listener.actor));
  EXPECT_EQ(listener.all<watch::publish>().size(), 1U);
  ASSERT_TRUE(step(listener.actor));
  EXPECT_EQ(listener.all<applied>().size(), 1U);
  ASSERT_TRUE(step(listener.actor));
  EXPECT_THAT(responses(), ElementsAre(Pair(1, errc::none)));
}

TEST_F(applier_test, a_leader_change_does_not_fail_writes_that_wait_for_the_store) {
  await(1, 7s);
  await(2, 7s);
  term = {3};
  send(applier, raft_status{.term = term, .leader = {8}});
  commit(entry_kind::term_start, 0, {});
  run();
  commit_put(1);
  for (auto now : {100ms, 200ms, 300ms})
    tick_at(now);
  EXPECT_THAT(responses(), ElementsAre(Pair(2, errc::timeout_leader_failure)));
  run();
  EXPECT_THAT(responses(), ElementsAre(Pair(1, errc::none)));
}

TEST_F(applier_test, ticks_poll_the_store_only_until_it_is_flushed) {
  commit_put(0);
  run();
  store.flush();
  tick_at(1100ms);
  run();
  EXPECT_EQ(listener.all<applied>().back().flushed, store.applied());
  tick_at(3s);
  EXPECT_FALSE(step(writer));
}

TEST_F(applier_test, an_idle_store_is_polled_once_a_second) {
  commit_put(0);
  run();
  int polls = 0;
  for (auto now = 100ms; now <= 3s; now += 100ms) {
    tick_at(now);
    polls += step(writer) ? 1 : 0;
    run();
  }
  EXPECT_EQ(polls, 3);
}

TEST_F(applier_test, a_failed_write_ends_the_store_actor_and_publishes_nothing) {
  engine.broken = true;
  await(1, 7s);
  commit_put(1);
  run();
  const auto* actor = caf::actor_cast<caf::abstract_actor*>(writer);
  EXPECT_TRUE(actor->getf(caf::abstract_actor::is_terminated_flag));
  EXPECT_THAT(responses(), IsEmpty());
  EXPECT_THAT(listener.all<applied>(), IsEmpty());
  EXPECT_TRUE(listener.all<watch::publish>().empty());
}

TEST_F(applier_test, the_store_actor_saves_the_bootstrap_id_before_it_is_published) {
  configuration members;
  members.members[this_member.member] = {.peer_urls = {"http://p"}};
  commit(entry_kind::configuration, 0, encode(with_bootstrap_id(members, make_bootstrap_id(5))));
  run_without_store();
  EXPECT_TRUE(saved_ids.empty());
  ASSERT_TRUE(step(writer));
  EXPECT_EQ(saved_ids, std::vector{make_bootstrap_id(5)});
}

} // namespace
} // namespace troupe::apply
