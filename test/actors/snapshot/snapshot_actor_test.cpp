#include "actors/sim/core/simulated_disk.hpp"
#include "actors/snapshot/receiver.hpp"
#include "actors/snapshot/sender.hpp"
#include "storage/engine/memory_state_files.hpp"
#include "storage/mvcc/digest.hpp"
#include "storage/storage_error.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/recorder.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace troupe::snapshot {

namespace {

using namespace std::chrono_literals;

constexpr member_id leader{1};
constexpr member_id follower{2};

class fixed_clock final : public clock {
public:
  time_point now() const override {
    return {};
  }

  std::int64_t unix_seconds() const override {
    return 0;
  }
};

/// Everything that a member says to another one goes here.
using way = test::recorder_of<any_peer_message>;

std::uint64_t digest_of(const storage::engine& engine) {
  mvcc::digest_walk walk{engine.latest(), 2, mvcc::digest_walk::scope::everything};
  while (!walk.done())
    walk.step(1000);
  return walk.result();
}

class snapshot_actor_test : public test::actor_fixture {
protected:
  snapshot_actor_test() {
    auto txn = store.begin();
    for (int i = 0; i < 50; ++i)
      txn->put("key" + std::to_string(i), std::string(100, 'v'), {}, false);
    txn.reset();
    store.commit(at);
    figures = counters->of(follower);
  }

  raft::peer_table table_of(member_id to, way& by) {
    raft::peer_table table;
    table.peers[to] = by.actor;
    return table;
  }

  sender_actor start_sender() {
    auto sender = own(system.spawn(
      sender_behavior,
      std::make_shared<sender_host>(sender_host{.core = {leader,
                                                         7,
                                                         {.chunk_bytes = 500,
                                                          .bytes_per_tick = bytes_per_tick,
                                                          .offer_ticks = 2,
                                                          .patience_ticks = 20}},
                                                .store = store,
                                                .files = files,
                                                .directory = "outgoing",
                                                .member = own(member.actor),
                                                .tick = 50ms,
                                                .time = std::make_shared<fixed_clock>(),
                                                .counters = counters,
                                                .suspect = [this](auto&) { ++suspicions; }})));
    own(to_follower.actor);
    send(sender, table_of(follower, to_follower));
    run();
    return sender;
  }

  receiver_actor start_receiver() {
    disk.make_directory("/data");
    auto receiver = own(
      system.spawn(receiver_behavior, std::make_shared<receiver_host>(receiver_host{
                                        .core = receiver_core{follower, {.chunk_bytes = 500}},
                                        .incoming = storage::incoming_state{disk, "/data/incoming"},
                                        .install =
                                          [this](entry_id what) {
                                            if (install_fails)
                                              throw storage::storage_error{errc::io_error, "no"};
                                            installed = what;
                                          },
                                        .tick = 50ms,
                                        .time = std::make_shared<fixed_clock>(),
                                        .counters = counters,
                                        .verify = verify,
                                        .merge = merge})));
    own(to_leader.actor);
    send(receiver, table_of(leader, to_leader));
    run();
    return receiver;
  }

  /// What was said comes to the other side. @returns whether anything was.
  bool exchange(const sender_actor& sender, const receiver_actor& receiver) {
    bool any = false;
    auto hand_on = [&](auto& queue, auto deliver) {
      while (!queue.empty()) {
        auto next = std::move(queue.front());
        queue.pop_front();
        deliver(next);
        run();
        any = true;
      }
    };
    hand_on(to_follower.all<snapshot_offer>(),
            [&](const snapshot_offer& x) { send(receiver, snapshot_offered{x, {1}}); });
    hand_on(to_follower.all<snapshot_chunk>(), [&](const snapshot_chunk& x) { send(receiver, x); });
    hand_on(to_leader.all<snapshot_request>(), [&](const snapshot_request& x) { send(sender, x); });
    hand_on(to_leader.all<snapshot_end>(), [&](const snapshot_end& x) { send(sender, x); });
    return any;
  }

  void let_ticks_pass(int count) {
    for (int i = 0; i < count; ++i) {
      sched.advance_time(50ms);
      run();
    }
  }

  bool is_idle() {
    return sched.clock().schedule().empty();
  }

  const entry_id at{{3}, {40}};
  storage::memory_disk stores;
  storage::memory_engine engine{stores, "state"};
  mvcc::store store{engine};
  sim::simulated_disk disk{1};
  std::shared_ptr<storage::state_files> files =
    std::make_shared<storage::memory_state_files>(stores, disk, 2000);
  std::shared_ptr<peer::peer_counters> counters = std::make_shared<peer::peer_counters>();
  std::shared_ptr<peer::peer_figures> figures;
  test::recorder<snapshot_result> member{system};
  way to_follower{system};
  way to_leader{system};
  std::uint64_t bytes_per_tick = 4 << 20;
  std::optional<entry_id> installed;
  bool install_fails = false;
  int suspicions = 0;
  std::function<void(const snapshot_offer&)> verify;
  std::function<entry_id()> merge;
};

TEST_F(snapshot_actor_test, a_state_goes_over_and_is_installed) {
  auto sender = start_sender();
  auto receiver = start_receiver();
  EXPECT_TRUE(is_idle()) << "nobody is woken while nothing goes on";
  send(sender, snapshot_wanted{follower, {1}});
  run();
  EXPECT_TRUE(stores.directories.contains("outgoing"));
  EXPECT_EQ(figures->snapshot_sends.value(), 1);
  while (exchange(sender, receiver)) {
  }
  EXPECT_EQ(installed, at);
  EXPECT_EQ(counters->of(leader)->snapshot_receive_success.value(), 1u);
  EXPECT_EQ(counters->of(leader)->snapshot_receives.value(), 0);
  // What came is the leader's state, once the core has started anew.
  files->install("/data/incoming", "taken");
  storage::memory_engine taken{stores, "taken"};
  EXPECT_EQ(mvcc::store{taken}.applied(), at);
  EXPECT_EQ(digest_of(taken), digest_of(engine));
  EXPECT_FALSE(member.take<snapshot_result>()) << "until then nobody may think that it is there";
}

TEST_F(snapshot_actor_test, who_has_started_anew_says_so_to_the_next_offer) {
  auto sender = start_sender();
  auto first = start_receiver();
  send(sender, snapshot_wanted{follower, {1}});
  run();
  while (exchange(sender, first)) {
  }
  ASSERT_EQ(installed, at);
  let_ticks_pass(2);
  auto offer = to_follower.take<snapshot_offer>();
  ASSERT_TRUE(offer);
  send(first, snapshot_offered{*offer, {1}});
  run();
  EXPECT_FALSE(to_leader.take<snapshot_end>()) << "the old core is about to end";
  auto second = start_receiver();
  send(second, snapshot_offered{*offer, at.index});
  run();
  exchange(sender, second);
  auto result = member.take<snapshot_result>();
  ASSERT_TRUE(result);
  EXPECT_TRUE(result->installed);
  EXPECT_EQ(result->at, at);
  EXPECT_FALSE(stores.directories.contains("outgoing")) << "nobody needs it any more";
  EXPECT_EQ(figures->snapshot_send_success.value(), 1u);
  let_ticks_pass(3);
  EXPECT_TRUE(is_idle());
}

TEST_F(snapshot_actor_test, a_receiver_that_is_gone_is_given_up) {
  auto sender = start_sender();
  send(sender, snapshot_wanted{follower, {1}});
  run();
  let_ticks_pass(25);
  auto result = member.take<snapshot_result>();
  ASSERT_TRUE(result);
  EXPECT_FALSE(result->installed);
  EXPECT_FALSE(stores.directories.contains("outgoing"));
  EXPECT_EQ(figures->snapshot_send_failures.value(), 1u);
  EXPECT_EQ(figures->snapshot_sends.value(), 0);
  EXPECT_TRUE(is_idle());
}

TEST_F(snapshot_actor_test, a_sender_that_is_gone_is_given_up_and_the_next_leader_goes_on) {
  auto sender = start_sender();
  auto receiver = start_receiver();
  send(sender, snapshot_wanted{follower, {1}});
  run();
  exchange(sender, receiver);
  send(sender, leadership_ended{});
  run();
  EXPECT_FALSE(stores.directories.contains("outgoing"));
  EXPECT_EQ(figures->snapshot_send_failures.value(), 1u);
  to_leader.all<snapshot_request>().clear();
  to_follower.all<snapshot_chunk>().clear();
  let_ticks_pass(150);
  EXPECT_TRUE(is_idle());
  EXPECT_EQ(counters->of(leader)->snapshot_receive_failures.value(), 1u);
  send(sender, snapshot_wanted{follower, {1}});
  run();
  to_leader.all<snapshot_request>().clear();
  to_leader.all<snapshot_end>().clear();
  while (exchange(sender, receiver)) {
  }
  EXPECT_EQ(installed, at);
}

TEST_F(snapshot_actor_test, a_full_disk_ends_the_transfer_and_is_made_room_on) {
  auto sender = start_sender();
  auto receiver = start_receiver();
  send(sender, snapshot_wanted{follower, {1}});
  run();
  exchange(sender, receiver);
  EXPECT_FALSE(disk.list("/data/incoming").empty());
  disk.fail_after(0, sim::disk_fault::disk_full);
  while (exchange(sender, receiver)) {
  }
  EXPECT_FALSE(installed);
  EXPECT_TRUE(disk.list("/data/incoming").empty());
  auto result = member.take<snapshot_result>();
  ASSERT_TRUE(result);
  EXPECT_FALSE(result->installed);
  // The leader asks again, and there is room now.
  send(sender, snapshot_wanted{follower, {1}});
  run();
  while (exchange(sender, receiver)) {
  }
  EXPECT_EQ(installed, at);
}

TEST_F(snapshot_actor_test, a_decision_that_does_not_reach_the_disk_is_none) {
  auto sender = start_sender();
  auto receiver = start_receiver();
  install_fails = true;
  send(sender, snapshot_wanted{follower, {1}});
  run();
  while (exchange(sender, receiver)) {
  }
  EXPECT_FALSE(installed);
  install_fails = false;
  let_ticks_pass(2);
  while (exchange(sender, receiver)) {
  }
  EXPECT_EQ(installed, at) << "the offer was repeated";
}

TEST_F(snapshot_actor_test, a_checkpoint_is_read_piece_by_piece_so_that_the_sender_can_end) {
  bytes_per_tick = 1000;
  auto sender = start_sender();
  send(sender, snapshot_wanted{follower, {1}});
  run();
  let_ticks_pass(1);
  EXPECT_FALSE(to_follower.take<snapshot_offer>()) << "most of it is still to be read";
  EXPECT_TRUE(stores.directories.contains("outgoing"));
  send(sender, leadership_ended{});
  let_ticks_pass(2);
  EXPECT_FALSE(stores.directories.contains("outgoing")) << "nobody waits for it any more";
  EXPECT_TRUE(is_idle());
  send(sender, snapshot_wanted{follower, {1}});
  run();
  let_ticks_pass(30);
  EXPECT_TRUE(to_follower.take<snapshot_offer>());
}

TEST_F(snapshot_actor_test, what_a_crash_has_left_of_a_checkpoint_goes) {
  engine.checkpoint("outgoing");
  engine.checkpoint("outgoing.tmp");
  start_sender();
  EXPECT_FALSE(stores.directories.contains("outgoing"));
  EXPECT_FALSE(stores.directories.contains("outgoing.tmp"));
}

TEST_F(snapshot_actor_test, without_a_checkpoint_nothing_is_offered) {
  auto sender = start_sender();
  // Whoever has put it there: the engine refuses to write over it.
  struct stuck final : storage::state_files {
    std::vector<snapshot_file> list(const std::string&) override {
      return {};
    }
    std::string read(const std::string&, const std::string&, std::uint64_t,
                     std::uint32_t) override {
      return {};
    }
    void remove(const std::string&) override {}
    void install(const std::string&, const std::string&) override {}
  };
  engine.checkpoint("outgoing");
  files = std::make_shared<stuck>();
  sender = start_sender();
  send(sender, snapshot_wanted{follower, {1}});
  run();
  EXPECT_FALSE(to_follower.take<snapshot_offer>());
  auto result = member.take<snapshot_result>();
  ASSERT_TRUE(result);
  EXPECT_FALSE(result->installed);
  EXPECT_TRUE(is_idle());
}

TEST_F(snapshot_actor_test,
       a_damaged_state_is_reported_to_its_sender_and_merged_only_for_a_repair) {
  verify = [](const snapshot_offer&) { throw storage::storage_error{errc::data_damaged, "block"}; };
  merge = [] { return entry_id{{3}, {41}}; };
  const auto sender = start_sender();
  const auto receiver = start_receiver();
  for (const bool repairs : {false, true}) {
    suspicions = 0;
    if (repairs)
      send(receiver, state_needed{log_index{1}, {}});
    send(sender, snapshot_wanted{follower, {1}});
    for (run(); exchange(sender, receiver);) {
    }
    EXPECT_GT(suspicions, 0);
    EXPECT_EQ(installed, repairs ? std::optional{merge()} : std::nullopt);
  }
}

TEST_F(snapshot_actor_test, a_repair_is_cancelled_when_the_need_ends) {
  const auto sender = start_sender();
  const auto receiver = start_receiver();
  send(receiver, state_needed{log_index{1}, {}});
  send(sender, snapshot_wanted{follower, {1}});
  run();
  send(receiver, snapshot_offered{to_follower.take<snapshot_offer>().value(), {1}});
  send(receiver, state_needed{});
  run();
  EXPECT_EQ(to_leader.take<snapshot_end>().value().result, errc::canceled);
  EXPECT_TRUE(disk.list("/data/incoming").empty());
}

/// The files of a checkpoint, of which every read after the first few fails.
struct failing_files final : storage::state_files {
  std::vector<snapshot_file> list(const std::string& /*checkpoint*/) override {
    return {{"file", 10, 0}};
  }

  std::string read(const std::string&, const std::string&, std::uint64_t,
                   std::uint32_t bytes) override {
    if (good_reads-- <= 0)
      throw storage::storage_error{errc::io_error, "unreadable"};
    return std::string(bytes, 'x');
  }

  void remove(const std::string& /*checkpoint*/) override {
    if (good_reads < 0)
      throw storage::storage_error{errc::io_error, "cannot remove"};
  }

  void install(const std::string&, const std::string&) override {}

  int good_reads = 0;
};

TEST_F(snapshot_actor_test, an_unreadable_checkpoint_is_not_offered) {
  files = std::make_shared<failing_files>();
  send(start_sender(), snapshot_wanted{follower, {1}});
  run();
  EXPECT_FALSE(member.take<snapshot_result>().value().installed);
  EXPECT_EQ(suspicions, 1);
}

TEST_F(snapshot_actor_test, an_unreadable_piece_is_sent_as_zeros_and_never_installed) {
  const auto failing = std::make_shared<failing_files>();
  failing->good_reads = 1;
  files = failing;
  const auto sender = start_sender();
  const auto receiver = start_receiver();
  send(sender, snapshot_wanted{follower, {1}});
  for (run(); exchange(sender, receiver);) {
  }
  EXPECT_FALSE(installed || member.take<snapshot_result>().value().installed);
  EXPECT_GT(suspicions, 0);
}

} // namespace
} // namespace troupe::snapshot
