// The bound on unsent output: the budget, the choice of evictions, and a connection that uses both.

#include "actors/admission/fairness/flow_id.hpp"
#include "actors/admission/output_budget.hpp"
#include "actors/edge/protocol/eviction.hpp"
#include "test/actors/edge/conversation.hpp"
#include "test/support/fill_budget.hpp"

#include <algorithm>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::test;
using testing::ElementsAre;
using testing::IsEmpty;

namespace {

constexpr std::size_t limit = 1'600'000;

TEST(output_budget, lower_priorities_stop_first) {
  output_budget budget{limit};
  const auto most = test::fill_budget(budget, 1'150'000);
  EXPECT_FALSE(budget.try_charge(100'000, output_priority::large_read));
  const auto event = budget.try_charge(200'000, output_priority::watch);
  EXPECT_TRUE(event);
  EXPECT_FALSE(budget.try_charge(60'000, output_priority::watch));
  EXPECT_TRUE(budget.try_charge(60'000, output_priority::small_read));
  EXPECT_EQ(budget.used(), 1'350'000u);
}

TEST(output_budget, counts_a_shared_buffer_once_until_its_last_holder_ends) {
  output_budget budget{limit};
  const std::string buffer(100'000, 'x');
  auto first = budget.charge(buffer.size(), buffer.data());
  auto second = budget.charge(buffer.size(), buffer.data());
  EXPECT_EQ(budget.used(), 100'000 + 2 * output_budget::reference_bytes);
  EXPECT_EQ(first.bytes(), 50'000 + output_budget::reference_bytes);
  first = {};
  EXPECT_EQ(budget.used(), 100'000 + output_budget::reference_bytes);
  second = {};
  EXPECT_EQ(budget.used(), 0u);
}

TEST(output_budget, admits_one_oversized_charge_at_a_time_beside_smaller_ones) {
  output_budget budget{limit};
  shortage_monitor monitor;
  auto first = budget.try_charge(10 * limit, output_priority::large_read);
  ASSERT_TRUE(first);
  EXPECT_EQ(budget.oversized(), 10 * limit);
  EXPECT_TRUE(budget.try_charge(100'000, output_priority::large_read));
  EXPECT_FALSE(monitor.poll(budget).oversized);
  EXPECT_FALSE(budget.try_charge(2 * limit, output_priority::large_read));
  EXPECT_TRUE(monitor.poll(budget).oversized);
  first.reset();
  EXPECT_TRUE(budget.try_charge(2 * limit, output_priority::large_read));
}

TEST(output_budget, a_forced_charge_beyond_the_limit_records_a_shortage) {
  output_budget budget{limit};
  shortage_monitor monitor;
  std::vector<output_charge> charges(16);
  for (auto& charge : charges)
    charge = budget.charge(100'000);
  EXPECT_FALSE(monitor.poll(budget).regular);
  charges.push_back(budget.charge(1));
  EXPECT_TRUE(monitor.poll(budget).regular);
  EXPECT_TRUE(monitor.poll(budget).regular) << "refused calls record no shortage of their own";
  charges.pop_back();
  EXPECT_FALSE(monitor.poll(budget).regular);
}

TEST(output_budget, oversized_charges_take_the_slot_first_and_then_at_most_half) {
  output_budget budget{limit};
  const auto first = budget.try_charge(1'150'000, output_priority::large_read);
  EXPECT_EQ(budget.used(), 0u);
  EXPECT_FALSE(budget.has_room(limit / 2 + 1, output_priority::watch));
  EXPECT_FALSE(budget.try_charge(limit / 2 + 1, output_priority::watch));
  EXPECT_TRUE(budget.has_room(limit / 2, output_priority::large_read));
  const auto second = budget.try_charge(limit / 2, output_priority::large_read);
  EXPECT_TRUE(first && second);
  EXPECT_TRUE(budget.try_charge(limit / 8, output_priority::large_read));
}

TEST(output_budget, overflow_takes_no_room_and_is_a_shortage_while_it_lasts) {
  output_budget budget{limit};
  shortage_monitor monitor;
  const auto first = budget.charge(limit);
  auto second = budget.charge(3 * limit);
  EXPECT_EQ(budget.used(), 0u);
  EXPECT_EQ(budget.oversized(), 4 * limit);
  EXPECT_TRUE(second.is_oversized());
  EXPECT_TRUE(monitor.poll(budget).oversized);
  EXPECT_TRUE(monitor.poll(budget).oversized);
  second = {};
  EXPECT_EQ(budget.oversized(), limit);
  EXPECT_FALSE(monitor.poll(budget).oversized);
}

struct eviction : testing::Test {
  std::vector<std::uint64_t> victims(std::vector<output_holder> holders,
                                     output_shortage shortage = {.regular = true}) {
    std::vector<std::uint64_t> result;
    for (const auto& x : choose_evictions(std::move(holders), budget, shortage, now))
      result.push_back(x.connection);
    return result;
  }

  output_holder watcher(std::uint64_t id, std::size_t bytes, std::chrono::milliseconds idle) {
    return {.connection = id, .bytes = bytes, .is_watch = true, .last_progress = now - idle};
  }

  time_point now{1h};
  output_budget budget{limit};
  /// 200,000 above the eviction target.
  output_charge used = test::fill_budget(budget, 1'200'000);
};

TEST_F(eviction, takes_the_largest_stalled_holders_and_no_more_than_needed) {
  EXPECT_THAT(victims({watcher(1, 50'000, 9s), watcher(2, 150'000, 1s), watcher(3, 900'000, 900ms),
                       watcher(4, 100'000, 2s)}),
              ElementsAre(2, 4));
}

TEST_F(eviction, spares_watches_while_the_memory_is_in_responses_that_are_being_read) {
  output_holder range{.connection = 2, .bytes = 1'100'000, .last_progress = now - 4s};
  EXPECT_THAT(victims({watcher(1, 100'000, 1h), range}), IsEmpty());
  range.last_progress = now - 5s;
  EXPECT_THAT(victims({watcher(1, 100'000, 1h), range}), ElementsAre(2));
}

TEST_F(eviction, takes_the_oversized_holder_only_for_another_oversized_response) {
  const output_holder large{.connection = 1, .oversized = true, .last_progress = now - 5s};
  EXPECT_THAT(victims({large}), IsEmpty());
  EXPECT_THAT(victims({large, watcher(2, 100'000, 1h)}, {.oversized = true}), ElementsAre(1));
}

TEST_F(eviction, takes_from_the_client_that_holds_most_over_all_its_connections) {
  std::vector holders{watcher(1, 150'000, 9s), watcher(2, 100'000, 9s), watcher(3, 110'000, 9s)};
  holders[0].client = 1;
  EXPECT_THAT(victims(holders), ElementsAre(3, 2));
}

TEST(postponed_reads, are_retried_lightest_client_first_and_then_lightest_connection) {
  output_budget budget{limit};
  auto held = budget.charge(1000);
  held.attribute_to(1);
  // The fields are the connection, the expected position, the bytes and the client.
  std::vector<postponed_read> reads{{1, 3, 10, 1}, {1, 4, 10, 1}, {2, 2, 15, 1}, {3, 1, 500, 2}};
  sort_lightest_first(reads, budget);
  EXPECT_TRUE(std::ranges::is_sorted(reads, {}, &postponed_read::stream));
  held = {};
  EXPECT_EQ(budget.held_by(1), 0U);
}

/// A client that reads only what the test allows.
struct full_budget : testing::Test {
  full_budget() {
    c.shared.output = budget;
  }

  std::int32_t call(const char* method, bool ends = true) {
    const auto id = c.peer.call(method, framed("request"), ends);
    c.run();
    c.take();
    return id;
  }

  void answer_read(std::int32_t id, std::size_t bytes) {
    auto answer = reply_with({7, 42, id}, blob{std::string(bytes, 'a')});
    answer.only_read = true;
    c.answer(std::move(answer));
    c.run();
  }

  static constexpr auto range = "/etcdserverpb.KV/Range";
  static constexpr auto watch = "/etcdserverpb.Watch/Watch";

  std::shared_ptr<output_budget> budget = std::make_shared<output_budget>(limit);
  conversation c{{}, 1'000, false};
};

TEST_F(full_budget, a_read_without_room_is_executed_again_later) {
  auto others = test::fill_budget(*budget, 1'150'000);
  const auto id = call(range);
  answer_read(id, 100'000);
  EXPECT_EQ(budget->used(), 1'150'000u);
  EXPECT_FALSE(c.peer.of(id).closed);
  ASSERT_EQ(c.shared.postponed_reads.size(), 1u);
  EXPECT_FALSE(c.link.retry_read(c.shared.postponed_reads[0], c.out));
  others = {};
  EXPECT_TRUE(c.link.retry_read(c.shared.postponed_reads[0], c.out));
  EXPECT_EQ(budget->used(), 100'000u) << "reserved";
  const auto again = c.take();
  ASSERT_EQ(again.size(), 1u);
  EXPECT_EQ(again[0].kind, what::request);
  EXPECT_EQ(again[0].body.view(), "request");
  others = test::fill_budget(*budget, 1'100'000);
  answer_read(id, 100'010);
  EXPECT_EQ(budget->used(), 1'200'010u);
}

TEST_F(full_budget, a_postponed_range_stream_is_cancelled_at_its_reader_first) {
  const auto others = test::fill_budget(*budget, 1'150'000);
  const auto id = call("/etcdserverpb.KV/RangeStream");
  c.answer(message_to({7, 42, id}, std::string(100'000, 'a')));
  EXPECT_EQ(count(c.take(), what::cancel), 1u);
  EXPECT_EQ(c.shared.postponed_reads.size(), 1u);
}

TEST_F(full_budget, a_snapshot_is_not_cancelled_for_lack_of_room) {
  const auto others = test::fill_budget(*budget, 1'150'000);
  const auto id = call("/etcdserverpb.Maintenance/Snapshot");
  c.answer(message_to({7, 42, id}, std::string(100'000, 'a')));
  EXPECT_EQ(count(c.take(), what::cancel), 0u);
  EXPECT_THAT(c.shared.postponed_reads, IsEmpty());
  EXPECT_EQ(budget->used(), 1'250'000u);
}

TEST_F(full_budget, overflow_refuses_calls_only_on_its_own_connection_until_it_is_full) {
  const auto is_refused = [](conversation& on) {
    const auto id = on.peer.call("/etcdserverpb.KV/Put", framed("x"));
    on.run();
    return count(on.take(), what::request) == 0 && on.peer.of(id).closed;
  };
  conversation other{c};
  const auto slot = budget->charge(limit);
  c.answer(reply_with({7, 42, call("/etcdserverpb.KV/Put")}, blob{std::string(3 * limit, 'a')}));
  EXPECT_TRUE(is_refused(c));
  EXPECT_FALSE(is_refused(other));
  const auto more = budget->charge(std::size_t{1} << 30);
  EXPECT_TRUE(is_refused(other));
}

TEST_F(full_budget, a_cancelled_read_is_not_executed_again) {
  auto others = test::fill_budget(*budget, 1'150'000);
  const auto id = call(range);
  answer_read(id, 100'000);
  c.peer.reset(id);
  c.run();
  c.take();
  others = {};
  EXPECT_TRUE(c.link.retry_read(c.shared.postponed_reads.at(0), c.out));
  EXPECT_THAT(c.take(), IsEmpty());
  EXPECT_EQ(budget->used(), 0u);
}

TEST_F(full_budget, the_response_to_a_write_is_never_postponed) {
  const auto others = test::fill_budget(*budget, 1'150'000);
  const auto id = call("/etcdserverpb.KV/Put");
  c.answer(reply_with({7, 42, id}, blob{std::string(100'000, 'a')}));
  EXPECT_THAT(c.shared.postponed_reads, IsEmpty());
  EXPECT_EQ(budget->used(), 1'250'000u);
}

TEST_F(full_budget, one_connection_fills_at_most_half_with_large_reads) {
  for (int i = 0; i < 20; ++i)
    answer_read(call(range), 100'000);
  EXPECT_EQ(budget->used(), limit / 2);
  EXPECT_EQ(c.shared.postponed_reads.size(), 12u);
}

TEST_F(full_budget, a_client_with_many_connections_leaves_room_for_another_user) {
  auto other_connections = test::fill_budget(*budget, 1'100'000);
  other_connections.attribute_to(client_at("10.0.0.1:1"));
  answer_read(call(range), 100'000);
  EXPECT_EQ(c.shared.postponed_reads.size(), 1U);
  const auto id = c.peer.call(range, framed("request"));
  c.run();
  c.take().at(0).metadata->user.set("light");
  answer_read(id, 100'000);
  EXPECT_EQ(c.shared.postponed_reads.size(), 1U);
  EXPECT_EQ(budget->held_by(client_named("light")), 100'000U);
}

TEST_F(full_budget, eviction_frees_the_memory_before_the_reset_is_sent) {
  const auto id = call(watch, false);
  c.answer(message_to({7, 42, id}, std::string(100'000, 'a')));
  c.run();
  std::vector<output_holder> holders;
  c.link.list_output(holders, c.now);
  ASSERT_EQ(holders.size(), 1u);
  EXPECT_EQ(holders[0].bytes, 100'000u);
  EXPECT_TRUE(holders[0].is_watch);
  c.link.evict(id, c.now, c.out);
  EXPECT_EQ(budget->used(), 0u);
  EXPECT_EQ(count(c.take(), what::cancel), 1u);
  c.run();
  EXPECT_EQ(c.peer.of(id).error, std::uint32_t{NGHTTP2_INTERNAL_ERROR}) << "clientv3 resumes";
}

TEST(evicted_stream, sends_no_frame_that_was_prepared_before) {
  // Some of these stop the writer between two frames, others inside of one.
  for (std::size_t room = 1; room < 40'000; room += 4'099) {
    conversation c;
    const auto id = c.peer.call("/etcdserverpb.KV/Range", framed("x"));
    c.run();
    c.take();
    c.answer(reply_with({7, 42, id}, blob{std::string(60'000, 'a')}));
    std::vector<char> bytes;
    c.link.write(bytes, room, c.now, c.out);
    ASSERT_TRUE(c.peer.input({bytes.data(), bytes.size()}));
    c.link.evict(id, c.now, c.out);
    c.run();
    EXPECT_TRUE(c.peer.of(id).closed);
    EXPECT_NE(c.peer.of(id).error, 0u);
    EXPECT_EQ(c.peer.of(c.answer_next("/etcdserverpb.KV/Put", "b")).status(), "0");
  }
}

TEST_F(full_budget, under_pressure_a_stream_is_writable_only_when_empty) {
  const auto others = test::fill_budget(*budget, 900'000);
  const auto id = call(watch, false);
  c.answer(message_to({7, 42, id}, std::string(2'000, 'a')));
  c.run();
  EXPECT_EQ(count(c.take(), what::writable), 0u);
  c.peer.open_window(id, 2'000);
  c.run();
  EXPECT_EQ(count(c.take(), what::writable), 1u);
}

TEST(overload, is_unavailable_on_streams_that_clients_resume) {
  conversation c;
  const auto status = [&](const char* method) {
    const auto id = c.peer.call(method, framed("x"), false);
    c.run();
    c.answer(refuse_with({7, 42, id}, errc::too_many_requests));
    c.run();
    return c.peer.of(id).status();
  };
  EXPECT_EQ(status("/etcdserverpb.Watch/Watch"), "14 etcdserver: too many requests");
  EXPECT_EQ(status("/etcdserverpb.Lease/LeaseKeepAlive"), "14 etcdserver: too many requests");
  EXPECT_EQ(status("/etcdserverpb.KV/Put"), "2 etcdserver: too many requests");
}

} // namespace
