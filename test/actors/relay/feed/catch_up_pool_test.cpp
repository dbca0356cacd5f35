#include "actors/relay/feed/catch_up_pool.hpp"
#include "test/actors/relay/feed/feed_fixture.hpp"

namespace troupe::relays {
namespace {

constexpr std::size_t pool_buffer_bytes = 64 << 10;

struct catch_up_pool_test : testing::Test {
  void read(std::uint64_t reader, std::int64_t first, std::int64_t last = 1'000'000) {
    pool.add({++last_id, reader, 0, interest_in("k"), {first, last, any_size}}, out);
    pool.advance(now, false, out);
  }

  void feed(std::uint64_t id, std::int64_t first, std::int64_t last, std::size_t value_bytes = 1) {
    pool.on_events(id, puts_between(first, last, value_bytes), last);
    pool.advance(now, false, out);
  }

  void wait(std::chrono::nanoseconds span) {
    now += span;
    pool.advance(now, true, out);
  }

  std::vector<std::int64_t> starts() const {
    std::vector<std::int64_t> result;
    result.reserve(out.started.size());
    for (const auto& started : out.started)
      result.push_back(started.first);
    return result;
  }

  catch_up_pool pool{
    {.max_catch_ups = 2, .catch_up_bytes = pool_buffer_bytes, .max_waiting_reads = 200}};
  history_output out;
  time_point now;
  std::uint64_t last_id = 0;
};

TEST_F(catch_up_pool_test, nearby_readers_share_a_catch_up_that_ends_with_them) {
  read(1, 10, 14);
  read(2, 12, 14);
  feed(1, 10, 14);
  EXPECT_THAT(starts(), ElementsAre(10));
  ASSERT_EQ(out.answers.size(), 2U);
  EXPECT_EQ(out.answers[0].found.events.size(), 5U);
  EXPECT_EQ(out.answers[1].found.events.size(), 3U);
  EXPECT_THAT(out.stopped, ElementsAre(1));
}

TEST_F(catch_up_pool_test, progress_completes_a_read_without_events) {
  read(1, 10, 20);
  EXPECT_EQ(pool.wanted_revision(1), 10);
  pool.on_events(1, {}, 30);
  wait(0s);
  ASSERT_EQ(out.answers.size(), 1U);
  EXPECT_EQ(out.answers[0].found.last, 20);
  EXPECT_EQ(pool.running(), 0U);
}

TEST_F(catch_up_pool_test, one_upstream_watch_serves_a_long_history_in_bounded_memory) {
  std::int64_t next = 2;
  std::int64_t fed = 1;
  while (next <= 2000) {
    out.answers.clear();
    read(1, next, 2000);
    while (pool.running() > 0 && fed < 2000 && !pool.is_paused(1)) {
      ++fed;
      feed(1, fed, fed, 1000);
      ASSERT_LT(pool.bytes(), pool_buffer_bytes + 8000);
    }
    ASSERT_EQ(out.answers.size(), 1U);
    ASSERT_EQ(out.answers[0].found.events[0].change.at.main, next);
    next = out.answers[0].found.last + 1;
  }
  EXPECT_THAT(starts(), ElementsAre(2));
}

TEST_F(catch_up_pool_test, a_slow_client_can_read_a_large_event_again) {
  read(1, 2);
  feed(1, 2, 2, 100'000);
  EXPECT_TRUE(pool.is_paused(1));
  read(1, 3);
  EXPECT_FALSE(pool.is_paused(1));
  feed(1, 3, 3, 100'000);
  EXPECT_TRUE(pool.is_paused(1));
  read(1, 2);
  EXPECT_THAT(names_of(out.answers.at(2).found.events), ElementsAre("k@2"));
  EXPECT_THAT(starts(), ElementsAre(2));
}

TEST_F(catch_up_pool_test, a_stalled_reader_holds_back_the_others_only_briefly) {
  read(1, 2);
  feed(1, 2, 40, 1000);
  read(2, 41);
  EXPECT_TRUE(pool.is_paused(1));
  wait(1s);
  EXPECT_FALSE(pool.is_paused(1));
}

TEST_F(catch_up_pool_test, the_oldest_queued_read_gets_the_next_slot) {
  read(1, 10'000, 10'000);
  read(2, 20'000);
  read(3, 40'000);
  read(4, 30'000);
  wait(1min);
  EXPECT_THAT(starts(), ElementsAre(10'000, 20'000));
  feed(1, 10'000, 10'000);
  EXPECT_THAT(starts(), ElementsAre(10'000, 20'000, 40'000));
}

TEST_F(catch_up_pool_test, busy_catch_ups_take_turns_with_queued_reads) {
  read(1, 10'000);
  read(2, 20'000);
  read(3, 30'000);
  feed(1, 10'000, 10'000);
  read(1, 10'001);
  wait(1s);
  EXPECT_THAT(out.stopped, IsEmpty());
  wait(1s);
  EXPECT_THAT(out.stopped, ElementsAre(1));
  feed(3, 30'000, 30'000);
  wait(1s);
  EXPECT_THAT(starts(), ElementsAre(10'000, 20'000, 30'000, 10'001));
}

TEST_F(catch_up_pool_test, runs_fewer_catch_ups_while_responses_are_large) {
  read(1, 10'000, 10'001);
  read(2, 20'000, 20'000);
  feed(1, 10'000, 10'000, 6'000'000);
  EXPECT_THAT(out.stopped, ElementsAre(2));
  EXPECT_EQ(pool.running(), 1U);

  read(1, 10'001, 10'001);
  feed(1, 10'001, 10'001);
  EXPECT_THAT(starts(), ElementsAre(10'000, 20'000, 20'000));
  feed(3, 20'000, 20'000);
  for (int tick = 0; tick < 600; ++tick)
    wait(100ms);
  read(3, 30'000);
  read(4, 40'000);
  EXPECT_EQ(pool.running(), 2U);
}

TEST_F(catch_up_pool_test, closes_the_catch_up_of_a_stalled_reader) {
  read(1, 10);
  feed(1, 10, 11);
  wait(5s);
  EXPECT_EQ(pool.running(), 1U);
  wait(5s);
  EXPECT_EQ(pool.running(), 0U);
}

TEST_F(catch_up_pool_test, compaction_ends_only_the_reads_below_it) {
  read(1, 10);
  read(2, 15);
  pool.on_compacted(1, 15, out);
  wait(0s);
  ASSERT_EQ(out.answers.size(), 1U);
  EXPECT_EQ(out.answers[0].error, errc::compacted);
  EXPECT_EQ(out.answers[0].floor, 15);
  EXPECT_THAT(starts(), ElementsAre(10, 15));
}

TEST_F(catch_up_pool_test, bounds_the_queue_and_answers_it_in_steps) {
  for (std::uint64_t reader = 1; reader <= 201; ++reader)
    read(reader, 10, 10);
  ASSERT_EQ(out.answers.size(), 1U);
  EXPECT_EQ(out.answers[0].error, errc::too_many_requests);
  feed(1, 10, 10);
  EXPECT_EQ(out.answers.size(), 1 + reads_per_step);
  while (std::exchange(out.more, false))
    pool.advance(now, false, out);
  EXPECT_EQ(out.answers.size(), 201U);
}

} // namespace
} // namespace troupe::relays
