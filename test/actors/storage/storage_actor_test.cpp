#include "actors/raft/member.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "actors/storage/storage_actor.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/incompressible.hpp"
#include "test/support/recorder.hpp"

#include <algorithm>
#include <gmock/gmock.h>
#include <string>
#include <vector>

namespace troupe::storage {

namespace {

using ::testing::ElementsAre;

constexpr member_id us{1};
constexpr std::uint64_t segment = 256 * block_bytes;

class storage_actor_test : public test::actor_fixture {
protected:
  storage_actor_test() {
    disk.make_directory("/data");
    log = open_log();
    storage = own(spawn_storage(
      system, {.log = log, .member = own(member.actor), .detached = false, .kept = {4 * segment}}));
    run();
  }

  std::shared_ptr<raft_log> open_log() {
    auto found = raft_log::open(
      disk, "/data/log",
      {.cluster = {9}, .member = us, .salt = 5, .segment_bytes = segment, .fill_bytes = segment});
    // A whole segment filled with zeros: from here on each write is one sync.
    found.log->prepare_ahead();
    return std::move(found.log);
  }

  void send_batch(std::uint64_t number, std::uint64_t index) {
    send(storage, persist{.state = hard_state{.term = {1}, .voted_for = us, .boot = {1}},
                          .entries = {{.id = {{1}, {index}}, .payload = blob{"x"}}},
                          .batch = number});
  }

  /// Entries that take half a segment each.
  void fill(std::uint64_t first, std::uint64_t last) {
    for (auto i = first; i <= last; ++i) {
      send(storage, persist{.state = {},
                            .entries = {{.id = {{1}, {i}},
                                         .payload = blob{test::incompressible(segment / 2)}}},
                            .batch = i});
      run();
    }
  }

  std::vector<std::uint64_t> answered() {
    std::vector<std::uint64_t> result;
    for (const auto& done : member.all<persisted>())
      result.push_back(done.batch);
    return result;
  }

  sim::simulated_disk disk{1};
  std::shared_ptr<raft_log> log;
  test::recorder<persisted, log_read> member{system};
  storage_actor storage;
};

TEST_F(storage_actor_test, batches_that_wait_share_one_write_and_one_sync) {
  const auto before = disk.syncs();
  for (std::uint64_t i = 1; i <= 20; ++i)
    send_batch(i, i);
  run();
  EXPECT_EQ(disk.syncs(), before + 1);
  ASSERT_THAT(answered(), ElementsAre(20u));
  EXPECT_EQ(member.all<persisted>()[0].last, (entry_id{{1}, {20}}));
}

TEST_F(storage_actor_test, nothing_is_answered_before_the_sync) {
  const auto before = disk.syncs();
  send_batch(1, 1);
  step(storage);
  EXPECT_EQ(disk.syncs(), before);
  EXPECT_THAT(answered(), ElementsAre());
  run();
  EXPECT_EQ(disk.syncs(), before + 1);
  EXPECT_THAT(answered(), ElementsAre(1u));
}

TEST_F(storage_actor_test, what_comes_during_a_write_goes_into_the_next) {
  send_batch(1, 1);
  step(storage);
  send_batch(2, 2);
  step(storage); // its reminder, which was queued before the second batch
  send_batch(3, 3);
  run();
  EXPECT_THAT(answered(), ElementsAre(1u, 3u));
}

TEST_F(storage_actor_test, what_was_answered_survives_a_power_cut) {
  for (std::uint64_t i = 1; i <= 3; ++i) {
    send_batch(i, i);
    run();
  }
  disk.crash();
  auto found = raft_log::open(disk, "/data/log", {.cluster = {9}, .member = us});
  ASSERT_EQ(found.entries.size(), 3u);
  EXPECT_EQ(found.entries[2].id, (entry_id{{1}, {3}}));
  EXPECT_EQ(found.state.voted_for, us);
}

TEST_F(storage_actor_test, closes_the_last_batch_once_when_idle) {
  auto pass = [&](int milliseconds) {
    sched.advance_time(std::chrono::milliseconds{milliseconds});
    run();
  };
  send_batch(1, 1);
  run();
  pass(100);
  send_batch(2, 2);
  run();
  const auto before = disk.syncs();
  pass(100);
  EXPECT_EQ(disk.syncs(), before) << "the second write was only just now";
  pass(200);
  EXPECT_EQ(disk.syncs(), before + 1);
  EXPECT_FALSE(sched.has_pending_timeout()) << "an idle log needs no timer";
}

TEST_F(storage_actor_test, does_not_close_batches_while_it_is_busy) {
  const auto before = disk.syncs();
  for (std::uint64_t i = 1; i <= 50; ++i) {
    send_batch(i, i);
    run();
    sched.advance_time(std::chrono::milliseconds{150});
    run();
  }
  EXPECT_EQ(disk.syncs(), before + 50);
}

TEST_F(storage_actor_test, releases_segments_that_are_not_needed) {
  fill(1, 8);
  EXPECT_EQ(log->before_first(), entry_id{});
  send(storage, release_log{{{1}, {6}}});
  run();
  EXPECT_GT(log->before_first().index, log_index{0});
  EXPECT_LE(log->before_first().index, log_index{6});
}

TEST_F(storage_actor_test, a_write_waits_for_one_segment_to_go_and_not_for_all) {
  fill(1, 8);
  send(storage, release_log{{{1}, {8}}});
  send_batch(9, 9);
  step(storage);
  step(storage);
  ASSERT_EQ(log->last().index, log_index{8});
  step(storage);
  const auto before = log->before_first();
  step(storage);
  EXPECT_EQ(log->last().index, log_index{9});
  run();
  EXPECT_GT(log->before_first().index, before.index);
}

/// The same log, whose files somebody else looks after.
class kept_log_test : public storage_actor_test {
protected:
  kept_log_test() {
    caf::anon_send_exit(storage, caf::exit_reason::user_shutdown);
    run();
    keeper = own(spawn_log_keeper(system, false));
    storage = own(spawn_storage(
      system, {.log = log, .member = own(other.actor), .detached = false, .keeper = keeper}));
    run();
  }

  std::vector<std::string> files() {
    auto names = disk.list("/data/log");
    std::erase(names, "LOCK");
    return names;
  }

  test::recorder<persisted, log_read> other{system};
  log_keeper_actor keeper;
};

TEST_F(kept_log_test, the_next_file_is_ready_before_it_is_needed) {
  fill(1, 1);
  EXPECT_EQ(files(), (std::vector<std::string>{segment_file_name({1}), segment_file_name({2})}));
  fill(2, 2);
  EXPECT_EQ(files().size(), 3u) << "the second one is in use";
  disk.crash();
  auto found = raft_log::open(disk, "/data/log", {.cluster = {9}, .member = us});
  EXPECT_EQ(found.entries.size(), 2u) << "a file that was not written yet is no damage";
}

TEST_F(kept_log_test, writes_go_on_while_the_next_file_is_made) {
  send(storage,
       persist{.state = {},
               .entries = {{.id = {{1}, {1}}, .payload = blob{test::incompressible(segment)}}},
               .batch = 1});
  step(storage);
  step(storage);
  for (std::uint64_t i = 2; i < 5; ++i) {
    send(storage, persist{.state = {},
                          .entries = {{.id = {{1}, {i}}, .payload = blob{std::string(9, 'x')}}},
                          .batch = i});
    step(storage);
    step(storage);
  }
  EXPECT_EQ(log->last().index, log_index{4});
  EXPECT_EQ(files().size(), 1u) << "the keeper has not had its turn";
  run();
  fill(5, 5);
  EXPECT_GE(files().size(), 2u);
  disk.crash();
  EXPECT_EQ(raft_log::open(disk, "/data/log", {.cluster = {9}, .member = us}).entries.size(), 5u);
}

TEST_F(kept_log_test, released_files_are_used_again) {
  fill(1, 6);
  send(storage, release_log{{{1}, {6}}});
  run();
  const auto names = files();
  EXPECT_EQ(std::ranges::count_if(names, [](const auto& x) { return x.ends_with(".spare"); }), 2);
  fill(7, 12);
  disk.crash();
  auto found = raft_log::open(disk, "/data/log", {.cluster = {9}, .member = us});
  EXPECT_EQ(found.log->last(), (entry_id{{1}, {12}}));
}

TEST_F(storage_actor_test, keeps_what_members_that_lag_behind_need_within_a_bound) {
  fill(1, 4);
  send(storage, release_log{{{1}, {4}}, {1}});
  run();
  EXPECT_LE(log->before_first().index, log_index{1});
  fill(5, 12);
  send(storage, release_log{{{1}, {12}}, {1}});
  run();
  EXPECT_GT(log->before_first().index, log_index{1}) << "it would grow without end";
  EXPECT_LE(log->bytes_since(log->before_first().index), 4 * segment);
  EXPECT_GE(log->bytes_since(log->before_first().index), 2 * segment);
}

TEST_F(storage_actor_test, keeps_the_newest_entries_whether_somebody_needs_them_or_not) {
  storage = own(spawn_storage(system, {.log = log,
                                       .member = own(member.actor),
                                       .detached = false,
                                       .kept = {.newest_bytes = 2 * segment}}));
  fill(1, 12);
  send(storage, release_log{{{1}, {12}}});
  run();
  const auto kept = log->bytes_since(log->before_first().index);
  EXPECT_GE(kept, 2 * segment);
  EXPECT_LT(kept, 4 * segment);
}

TEST_F(storage_actor_test, reads_what_members_that_lag_behind_need) {
  fill(1, 8);
  send(storage, read_log{{2}, {3}, {6}, segment});
  run();
  auto found = member.take<log_read>();
  ASSERT_TRUE(found);
  EXPECT_EQ(found->to, member_id{2});
  EXPECT_EQ(found->before, (entry_id{{1}, {3}}));
  ASSERT_EQ(found->entries.size(), 2u) << "no more than was asked for";
  EXPECT_EQ(found->entries[0].id, (entry_id{{1}, {4}}));
  EXPECT_EQ(found->entries[0].payload.size(), segment / 2);
}

TEST_F(storage_actor_test, says_where_the_log_begins_if_it_does_not_reach_back_so_far) {
  fill(1, 8);
  send(storage, release_log{{{1}, {8}}});
  run();
  ASSERT_GT(log->before_first().index, log_index{3});
  send(storage, read_log{{2}, {3}, {8}, segment});
  run();
  auto found = member.take<log_read>();
  ASSERT_TRUE(found);
  EXPECT_EQ(found->before, log->before_first());
  EXPECT_TRUE(found->entries.empty());
}

TEST_F(storage_actor_test, old_entries_that_are_damaged_do_not_end_the_node) {
  fill(1, 8);
  const auto first = "/data/log/" + segment_file_name({1});
  disk.open(first, open_mode::existing)
    ->write_durable(2 * block_bytes, std::vector<std::byte>(block_bytes));
  send(storage, read_log{{2}, {0}, {6}, segment});
  run();
  auto found = member.take<log_read>();
  ASSERT_TRUE(found);
  EXPECT_TRUE(found->entries.empty());
  EXPECT_EQ(found->before, (entry_id{{1}, {6}})) << "none of what was wanted";
  send_batch(9, 9);
  run();
  EXPECT_EQ(answered().back(), 9u);
}

TEST_F(storage_actor_test, a_failed_sync_ends_it_with_the_reason_and_without_an_answer) {
  caf::error reason;
  caf::actor_cast<caf::strong_actor_ptr>(storage)->get()->attach_functor(
    [&](const caf::error& why) { reason = why; });
  send_batch(1, 1);
  run();
  send_batch(2, 2);
  step(storage);
  send_batch(3, 3);
  disk.fail_after(0);
  run();
  EXPECT_THAT(answered(), ElementsAre(1u));
  EXPECT_EQ(reason, errc::io_error) << system.render(reason);
}

/// Captures the process's log while `action` runs.
std::string logged_during(const std::function<void()>& action) {
  // At this level no line is dropped as a repeat of what earlier tests logged.
  troupe::log::configure({.least = troupe::log::level::debug});
  ::testing::internal::CaptureStderr();
  action();
  troupe::log::flush();
  troupe::log::configure({});
  return ::testing::internal::GetCapturedStderr();
}

struct stepping_clock : clock {
  time_point now() const override {
    return at += step;
  }

  std::int64_t unix_seconds() const override {
    return 0;
  }

  std::chrono::milliseconds step{900};
  mutable time_point at;
};

class slow_log_test : public storage_actor_test {
protected:
  slow_log_test() {
    storage =
      own(spawn_storage(system, {.log = log,
                                 .member = member.actor,
                                 .detached = false,
                                 .meter = {time, std::make_shared<metrics::node_counters>()}}));
  }

  std::shared_ptr<stepping_clock> time = std::make_shared<stepping_clock>();
};

TEST_F(slow_log_test, fills_no_segment_ahead_while_writes_are_slow) {
  std::uint64_t index = 0;
  const auto write = [&] {
    ++index;
    send_batch(index, index);
    run();
  };
  while (!log->needs_preparing() && index < 1000)
    write();
  EXPECT_TRUE(log->needs_preparing());
  time->step = {};
  write();
  EXPECT_FALSE(log->needs_preparing());
}

TEST_F(slow_log_test, logs_a_write_that_takes_over_a_second) {
  EXPECT_EQ(logged_during([&] { fill(1, 1); }), "");
  time->step = std::chrono::milliseconds{1100};
  EXPECT_THAT(logged_during([&] { fill(2, 2); }), ::testing::HasSubstr("slow fdatasync"));
}

TEST_F(storage_actor_test, logs_the_truncation_of_the_raft_log) {
  fill(1, 20);
  const auto logged = logged_during([&] {
    send(storage, release_log{{{1}, {6}}});
    run();
  });
  EXPECT_THAT(logged, ::testing::HasSubstr("compacted Raft logs"));
}

/// A member with its storage, both real.
TEST_F(storage_actor_test, a_failed_sync_takes_member_and_role_along) {
  raft::recovered_state found{.hard = {.boot = {1}}};
  found.membership.members[us] = {};
  auto whole = own(raft::spawn_member(system, {.core = {.id = us}, .found = found}));
  auto disk_actor = own(spawn_storage(system, {.log = log, .member = whole, .detached = false}));
  test::recorder<committed, propose_refused> applier{system};
  send(whole, raft::handles{.storage = disk_actor, .applier = own(applier.actor)});
  send(whole, tick{});
  run();
  ASSERT_EQ(applier.all<committed>().size(), 1u) << "it leads, and has opened its term";
  const auto before = system.registry().running();
  disk.fail_after(0);
  send(whole, propose{{{.counter = 1, .payload = blob{"x"}}}});
  run();
  EXPECT_EQ(applier.all<committed>().size(), 1u);
  EXPECT_EQ(system.registry().running(), before - 3) << "storage, member and its role are gone";
}

} // namespace

} // namespace troupe::storage
