#include "actors/relay/cache/cache_core.hpp"
#include "test/support/text_message.hpp"

#include <gmock/gmock.h>

namespace troupe::relays {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

/// A cache whose feed is at revision 10. `out` collects all of its output.
struct cache_core_test : testing::Test {
  using lines = std::vector<std::string>;

  cache_core_test() {
    start();
  }

  void start() {
    core.emplace(config);
    out = {};
    checks_done = pages_done = 0;
    publish({.state = feed_state::following, .through = 10});
  }

  void advance() {
    while (core->advance(now, out) == 0ms) {
    }
  }

  void wait(std::chrono::seconds span) {
    core->on_tick(now += span, out);
    advance();
  }

  void publish(feed_update update) {
    core->on_feed(std::move(update), now, out);
    advance();
  }

  void put(std::int64_t main, const std::string& key, const std::string& value) {
    publish({.state = feed_state::following,
             .through = main,
             .events = {{.kv = {key, value, main, main, 1}}}});
  }

  void send(const std::string& request, const std::string& token = {}) {
    core->on_call(
      {.call = {.stream = ++last_call},
       .body = blob{test::parse<etcdserverpb::RangeRequest>(request).SerializeAsString()},
       .metadata = std::make_shared<call_metadata>(call_metadata{token}),
       .deadline = deadline},
      now, out);
    advance();
  }

  void list(const std::string& folder = "a", const std::string& token = {}) {
    send("key: '" + folder + "/' range_end: '" + folder + "0'", token);
  }

  /// Completes the oldest check. Revision 0 is a failure.
  void check(std::int64_t main, std::uint64_t cluster = 0) {
    etcdserverpb::ResponseHeader header;
    header.set_revision(main);
    header.set_cluster_id(cluster);
    core->on_check(out.calls.checks.at(checks_done++).id, header, now, out);
    advance();
  }

  /// Completes the oldest load with its first key.
  void load(std::int64_t main, const std::string& value = "old") {
    const auto asked = out.calls.pages.at(pages_done++);
    auto page = test::parse<etcdserverpb::RangeResponse>("count: 1 kvs { version: 1 }");
    page.mutable_header()->set_revision(main);
    page.mutable_kvs(0)->set_key(asked.request.key());
    page.mutable_kvs(0)->set_value(value);
    core->on_page(asked.id, page, now, out);
    advance();
  }

  void warm(const std::string& folder = "a", const std::string& value = "old") {
    list(folder);
    check(10);
    load(10, value);
    out.answers.clear();
  }

  /// Takes the answers, each as "first value@revision".
  lines answers() {
    lines result;
    for (const auto& answer : std::exchange(out.answers, {})) {
      etcdserverpb::RangeResponse response;
      response.ParseFromString(std::string{answer.message.view()});
      result.push_back((response.kvs().empty() ? "" : response.kvs(0).value()) + "@"
                       + std::to_string(response.header().revision()));
    }
    return result;
  }

  cache_config config{.prefixes = {"a", "b"}, .max_bytes = 100'000, .max_response_bytes = 10'000};
  std::optional<cache_core> core;
  cache_output out;
  time_point now{1h}, deadline = time_point::max();
  std::int32_t last_call = 0;
  std::size_t checks_done = 0, pages_done = 0;
};

TEST_F(cache_core_test, cold_readers_share_checks_one_load_and_one_response) {
  for (int i = 0; i < 2000; ++i)
    list();
  check(10);
  check(10);
  load(10);
  EXPECT_EQ(out.calls.checks.size(), 2U);
  EXPECT_EQ(out.calls.pages.size(), 1U);
  ASSERT_EQ(out.answers.size(), 2000U);
  EXPECT_TRUE(out.answers.front().message.view().data()
              == out.answers.back().message.view().data());
}

TEST_F(cache_core_test, reads_at_the_revision_of_a_check_that_began_after_the_read_arrived) {
  warm();
  list();
  list();
  check(11);
  EXPECT_THAT(answers(), ElementsAre());
  put(11, "a/", "first");
  EXPECT_THAT(answers(), ElementsAre("first@11"));
  put(12, "a/", "second");
  put(13, "a/", "written after the check");
  check(12);
  EXPECT_THAT(answers(), ElementsAre("second@12"));
}

TEST_F(cache_core_test, only_equal_tokens_share_a_check_and_a_denied_read_loads_nothing) {
  publish({.state = feed_state::interrupted, .through = 10});
  list("a", "denied");
  list("a", "allowed");
  list("b", "allowed");
  publish({.state = feed_state::following, .through = 10});
  ASSERT_EQ(out.calls.checks.size(), 2U);
  EXPECT_EQ(out.calls.checks[1].caller->token, "allowed");
  EXPECT_EQ(out.calls.checks[1].request.failure_size(), 2);
  check(0);
  EXPECT_EQ(out.forwarded.at(0).metadata->token, "denied");
  check(0); // The two ranges are now checked separately.
  check(0);
  EXPECT_TRUE(out.calls.pages.empty());
  check(10);
  EXPECT_EQ(out.forwarded.size(), 2U);
  EXPECT_EQ(out.calls.pages.at(0).request.key(), "b/");
}

TEST_F(cache_core_test, keeps_the_events_during_a_load_and_checks_again_if_that_is_newer) {
  list();
  check(10);
  put(11, "a/", "loaded");
  put(12, "a/", "new");
  load(11, "loaded");
  EXPECT_THAT(answers(), ElementsAre());
  check(12);
  EXPECT_THAT(answers(), ElementsAre("new@12"));
}

TEST_F(cache_core_test, forwards_if_the_check_reached_a_restored_or_another_cluster) {
  warm();
  put(11, "a/", "new");
  list();
  check(10);
  list();
  check(11, 2);
  EXPECT_EQ(out.forwarded.size(), 2U);
}

TEST_F(cache_core_test, loads_again_after_lost_events_or_an_interruption) {
  using enum feed_state;
  for (const auto state : {following, interrupted, unusable}) {
    start();
    warm();
    publish({.state = state, .through = 20, .lost = state == following});
    publish({.state = following, .through = 20});
    list();
    check(20);
    load(20, "new");
    EXPECT_THAT(answers(), ElementsAre("new@20"));
  }
}

TEST_F(cache_core_test, forwards_while_the_feed_lags_and_before_the_callers_deadline) {
  warm();
  list();
  check(11);
  wait(3s);
  list();
  EXPECT_EQ(out.forwarded.size(), 2U);
  put(11, "a/", "new");
  deadline = now + 2s;
  list();
  EXPECT_EQ(out.forwarded.size(), 2U);
  wait(1s);
  check(11);
  EXPECT_EQ(out.forwarded.size(), 3U);
  EXPECT_THAT(answers(), ElementsAre());
}

TEST_F(cache_core_test, loads_nothing_for_small_reads_or_outside_the_prefixes) {
  for (const std::string option :
       {"limit: 1", "count_only: true", "keys_only: true", "revision: 9"})
    send("key: 'a/' range_end: 'a0' " + option);
  send("key: 'a/1'");
  list("c");
  EXPECT_EQ(out.forwarded.size(), 6U);
}

TEST_F(cache_core_test, merges_overlapping_ranges_and_queues_loads) {
  for (const auto* folder : {"a1", "a2", "a3", "a4", "a5"}) {
    list(folder);
    check(10);
  }
  EXPECT_EQ(out.calls.pages.size(), 4U);
  for (int i = 0; i < 5; ++i)
    load(10);
  send("key: 'a2/x' range_end: 'a4/x'");
  check(10);
  EXPECT_EQ(out.calls.pages.back().request.key(), "a2/");
  EXPECT_EQ(out.calls.pages.back().request.range_end(), "a40");
  load(10);
  EXPECT_EQ(config.counters->ranges.value(), 3);
  EXPECT_EQ(answers().size(), 6U);
  wait(10min);
  EXPECT_EQ(config.counters->bytes.value(), 0);
}

TEST_F(cache_core_test, evicts_history_and_idle_ranges_but_none_in_use) {
  const std::string large(60'000, 'v');
  warm("a", large);
  wait(1s);
  warm("b", large);
  list("b");
  EXPECT_EQ(out.forwarded.size(), 2U);
  wait(1min);
  warm("b", large);
  put(11, "b/", large);
  EXPECT_EQ(out.forwarded.size(), 2U);
  EXPECT_EQ(config.counters->ranges.value(), 1);
  EXPECT_LE(config.counters->bytes.value(), 100'000);
  put(12, "b/2", large);
  EXPECT_EQ(config.counters->bytes.value(), 0);
}

TEST_F(cache_core_test, builds_no_response_while_too_many_are_unsent) {
  warm("a", std::string(6000, 'v'));
  for (const std::string limit : {"2", "3", "4", "5", "6"}) {
    send("key: 'a/' range_end: 'a0' limit: " + limit);
    check(10);
  }
  EXPECT_EQ(answers().size(), 2U);
  advance();
  EXPECT_FALSE(out.answers.empty());
  wait(1s);
  EXPECT_EQ(out.answers.size() + out.forwarded.size(), 3U);
  EXPECT_FALSE(out.forwarded.empty());
}

TEST_F(cache_core_test, bounds_waiting_reads_and_drops_canceled_ones) {
  config.max_waiting_bytes = 1000;
  start();
  list();
  list();
  EXPECT_EQ(out.forwarded.size(), 1U);
  core->on_call({.kind = call_event::what::cancel, .call = {.stream = 1}}, now, out);
  check(10);
  EXPECT_TRUE(out.calls.pages.empty());
  list();
  EXPECT_EQ(out.calls.checks.size(), 2U);
}

} // namespace
} // namespace troupe::relays
