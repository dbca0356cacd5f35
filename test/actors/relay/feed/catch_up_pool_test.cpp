#include "actors/relay/feed/catch_up_pool.hpp"
#include "test/actors/relay/feed/feed_fixture.hpp"
#include "test/support/sweep.hpp"

#include <random>

namespace troupe::relays {
namespace {

constexpr std::size_t pool_buffer_bytes = 64 << 10;

struct catch_up_pool_test : testing::Test {
  void add(watch::watch_interest interest, std::int64_t first, std::int64_t last) {
    pool.add({++last_id, 0, std::move(interest), {first, last, any_size}}, out);
  }

  /// Each range contains "k", and none covers another.
  void read(int range, std::int64_t first, std::int64_t last = 1'000'000) {
    add(interest_in("j" + std::to_string(range), "k" + std::to_string(range)), first, last);
    wait(0s);
  }

  void feed(std::uint64_t id, std::int64_t first, std::int64_t last, std::size_t value_bytes = 1) {
    pool.on_events(id, 0, puts_between(first, last, value_bytes), last);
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
      result.push_back(started.ranges.at(0).first);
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
  read(1, 12, 14);
  feed(1, 10, 14);
  EXPECT_THAT(starts(), ElementsAre(10));
  ASSERT_EQ(out.answers.size(), 2U);
  EXPECT_EQ(out.answers[0].found.events.size(), 5U);
  EXPECT_EQ(out.answers[1].found.events.size(), 3U);
  EXPECT_THAT(out.stopped, ElementsAre(1));
}

TEST_F(catch_up_pool_test, progress_completes_a_read_without_events) {
  read(1, 10, 20);
  EXPECT_EQ(pool.wanted_revision(1), 20);
  pool.on_events(1, 0, {}, 30);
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
      ASSERT_LT(pool.bytes(), (2 * pool_buffer_bytes) + 8000);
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
  for (std::int64_t first = 2; first <= 40; first += 13)
    feed(1, first, first + 12, 1000);
  read(1, 41);
  EXPECT_TRUE(pool.is_paused(1));
  wait(1s);
  EXPECT_FALSE(pool.is_paused(1));
}

TEST_F(catch_up_pool_test, ranges_share_a_stream_and_nested_ones_a_watch) {
  add(interest_in("a/new"), 60, 100);
  add(interest_in("a/old"), 5, 100);
  add(interest_in("a/", "a0"), 50, 100);
  add(interest_in("a/", "a0"), 40, 100);
  wait(0s);
  ASSERT_EQ(out.started.size(), 1U);
  EXPECT_THAT(out.started[0].ranges,
              ElementsAre(testing::FieldsAre(interest_in("a/", "a0").keys, 40, false),
                          testing::FieldsAre(interest_in("a/old").keys, 5, false)));
  pool.on_events(1, 0, {}, 100);
  wait(0s);
  EXPECT_EQ(out.answers.size(), 4U);
}

TEST_F(catch_up_pool_test, a_busy_range_leaves_the_stream_of_quiet_ones) {
  add(interest_in("k"), 2, 1000);
  add(interest_in("quiet"), 2, 1000);
  wait(0s);
  for (std::int64_t next = 2; out.stopped.empty(); ++next) {
    ASSERT_LT(next, 100);
    feed(1, next, next, 1000);
    add(interest_in("k"), next + 1, 1000);
  }
  add(interest_in("later"), 2, 1000);
  wait(0s);
  ASSERT_EQ(out.started.size(), 3U);
  EXPECT_EQ(out.started[1].ranges.at(0).keys.begin, "quiet");
  EXPECT_EQ(out.started[2].ranges.size(), 1U);
}

TEST_F(catch_up_pool_test, later_readers_fetch_only_what_is_not_cached) {
  read(1, 20, 30);
  feed(1, 20, 30, 1000);
  add(interest_in("k"), 25, 30);
  EXPECT_EQ(out.answers.size(), 2U);
  read(1, 10, 30);
  feed(2, 10, 19);
  EXPECT_THAT(starts(), ElementsAre(20, 10));
  EXPECT_EQ(pool.running(), 0U);
}

TEST(catch_up_pool, random_readers_get_exactly_their_events) {
  constexpr std::int64_t last = 1500;
  for (std::uint64_t seed = 0; seed < test::sweep(100); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random{seed};
    const auto key = [&] { return std::to_string(10 + (random() % (1 + (random() % 80)))); };
    std::vector<std::string> keys(last + 1);
    std::ranges::generate(keys, key);
    const auto puts_of = [&](const mvcc::key_range& range, std::int64_t from, std::int64_t to) {
      std::vector<test_put> puts;
      for (; from <= to; ++from)
        if (range.contains(keys[from]))
          puts.push_back({from, keys[from]});
      return puts;
    };
    catch_up_pool pool{
      {.max_catch_ups = 1 + (random() % 4), .catch_up_bytes = 4096U << (random() % 9)}};
    std::vector<history_read> idle;
    for (int i = 0; i < 40; ++i) {
      const auto first = key();
      idle.push_back({0,
                      0,
                      interest_in(first, random() % 2 == 0 ? "" : std::max(first, key()) + "z"),
                      {1 + static_cast<std::int64_t>(random() % last), last, random() % 2000}});
      idle.back().interest.previous = random() % 4 == 0;
    }
    std::map<std::uint64_t, history_read> asked;
    std::map<std::uint64_t, std::vector<upstream_range>> streams;
    time_point now;
    for (std::uint64_t step = 1; !idle.empty() || !asked.empty(); ++step) {
      ASSERT_LT(step, 1'000'000U) << "a reader is stuck";
      history_output out;
      if (!idle.empty() && random() % 2 == 0) {
        std::swap(idle.back(), idle[random() % idle.size()]);
        idle.back().id = step;
        pool.add(asked[step] = idle.back(), out);
        idle.pop_back();
      }
      for (auto& [id, ranges] : streams) {
        if (pool.is_paused(id) || random() % 2 == 0
            || (random() % 2000 == 0 && !pool.require_prefixes(id, now, out)))
          continue;
        const auto position = random() % ranges.size();
        const auto from = ranges[position].first;
        ranges[position].first += 50;
        const auto puts = puts_of(ranges[position].keys, from, std::min(from + 49, last));
        if (!puts.empty())
          pool.on_events(id, position, events_of(puts), puts.back().main);
        else if (std::ranges::all_of(ranges, [](const auto& x) { return x.first > last; }))
          pool.on_events(id, 0, {}, last);
      }
      pool.advance(now += 5ms, step % 20 == 0, out);
      for (const auto& started : out.started)
        streams[started.id] = started.ranges;
      for (const auto id : out.stopped)
        streams.erase(id);
      for (const auto& answer : out.answers) {
        auto read = asked.extract(answer.id).mapped();
        std::vector<std::string> expected;
        for (const auto& put : puts_of(read.interest.keys, read.window.first, answer.found.last))
          expected.push_back(put.key + "@" + std::to_string(put.main));
        ASSERT_EQ(names_of(answer.found.events), expected);
        ASSERT_GE(answer.found.last, read.window.first);
        read.window.first = answer.found.last + 1;
        if (read.window.first <= last)
          idle.push_back(read);
      }
    }
  }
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
  ASSERT_THAT(starts(), ElementsAre(10'000, 20'000, 30'000));
  EXPECT_EQ(out.started[2].ranges.at(1).first, 10'001);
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
  read(1, 15);
  pool.on_compacted(1, 15, out);
  wait(0s);
  ASSERT_EQ(out.answers.size(), 1U);
  EXPECT_EQ(out.answers[0].error, errc::compacted);
  EXPECT_EQ(out.answers[0].floor, 15);
  EXPECT_THAT(starts(), ElementsAre(10, 15));
}

TEST_F(catch_up_pool_test, bounds_the_queue_and_answers_it_in_steps) {
  for (std::uint64_t reader = 1; reader <= 201; ++reader)
    read(1, 10, 10);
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
