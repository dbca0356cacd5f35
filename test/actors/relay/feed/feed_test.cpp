#include "actors/relay/feed/feed.hpp"
#include "actors/watch/watcher/subscriber.hpp"
#include "test/actors/relay/feed/feed_fixture.hpp"
#include "test/actors/relay/feed/model_upstream.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/recorder.hpp"

#include <list>

namespace troupe::relays {
namespace {

/// A feed with its hub and real subscribers, in virtual time.
struct feed_test : test::actor_fixture {
  using lines = std::vector<std::string>;

  struct line_sink : watch::subscriber_sink {
    line_sink(lines& seen, bool previous) : seen(seen), previous(previous) {}

    void deliver(const watch::watch_events& events) override {
      const auto names = names_of(events);
      for (std::size_t i = 0; i < names.size(); ++i)
        seen.push_back(names[i]
                       + (previous && events[i].previous ? "<" + events[i].previous->value : ""));
    }

    void end(const watch::cursor_end& reason) override {
      seen.push_back("compacted " + std::to_string(reason.floor));
    }

    lines& seen;
    bool previous;
  };

  void start(feed_config settings = {}) {
    source.emplace(
      system, upstream.cluster.loop, *upstream.cluster.client, std::move(settings),
      feed_handlers{
        .on_ready = [this](const feed_actors& ready) { actors = ready; },
        .on_reset = [this](const std::string& why) { resets.push_back(why); },
        .on_leader = [this](bool has) { has_leader = has; },
        .on_update = [this](feed_update&& next) { updates.push_back(std::move(next)); }});
    settle();
  }

  void settle() {
    for (int quiet_rounds = 0; quiet_rounds < 5;) {
      upstream.send_events();
      upstream.cluster.loop->run();
      quiet_rounds = run() == 0 ? quiet_rounds + 1 : 0;
    }
  }

  void wait(std::chrono::milliseconds span) {
    for (settle(); span > 0ms; span -= 50ms) {
      upstream.cluster.loop->advance(50ms);
      settle();
    }
  }

  /// Returns what the subscriber receives: "key@revision", then "<value" for a previous value.
  const lines& subscribe(const std::string& key, std::int64_t from = 0, bool previous = false) {
    auto& seen = received.emplace_back();
    own(watch::spawn_subscriber(
      actors.hub, actors.history, std::make_shared<line_sink>(seen, previous),
      {.keys = mvcc::key_range::of(key, ""), .previous = previous}, from));
    settle();
    return seen;
  }

  void put(const std::string& key, const std::string& value = "v") {
    upstream.put(key, value);
    settle();
  }

  void request_progress() {
    send(actors.hub, watch::ask_progress{1, listener.actor, true});
  }

  ~feed_test() override {
    own(listener.actor);
    source.reset();
    run();
  }

  model_upstream upstream;
  test::recorder<watch::progress_point> listener{system};
  std::list<lines> received;
  feed_actors actors;
  lines resets;
  std::vector<feed_update> updates;
  bool has_leader = false;
  std::optional<feed> source;
};

TEST_F(feed_test, serves_many_watchers_from_one_upstream_watch) {
  start();
  const auto& plain = subscribe("a");
  put("a", "1");
  const auto& with_previous = subscribe("a", 0, true);
  put("b");
  put("a", "2");
  EXPECT_THAT(plain, ElementsAre("a@2", "a@4"));
  EXPECT_THAT(with_previous, ElementsAre("a@4<1"));
  EXPECT_THAT(subscribe("b", 1), ElementsAre("b@3"));
  wait(3s);
  EXPECT_EQ(upstream.member().streams.size(), 1U);
  EXPECT_EQ(upstream.progress_requests, 0);
  EXPECT_TRUE(has_leader);
  EXPECT_EQ(source->statistics().problem, "");
  EXPECT_EQ(source->statistics().revision, 4);
}

TEST_F(feed_test, reaches_a_requested_revision_outside_its_prefixes_at_once) {
  start({.prefixes = {"a"}});
  put("a");
  EXPECT_EQ(updates.back().events.size(), 1U);
  put("z");
  source->request_revision(3);
  settle();
  EXPECT_EQ(updates.back().through, 3);
  EXPECT_EQ(actors.revision(), 3);
}

TEST_F(feed_test, reports_interruptions_and_another_history_to_the_cache) {
  start();
  for (const auto cluster : {1U, 2U}) {
    upstream.id = cluster;
    upstream.drop_connections();
    wait(500ms);
  }
  std::vector<feed_state> states;
  std::ranges::transform(updates, std::back_inserter(states), &feed_update::state);
  using enum feed_state;
  EXPECT_THAT(states,
              ElementsAre(following, interrupted, following, interrupted, unusable, following));
  EXPECT_EQ(updates.back().cluster, 2U);
}

TEST_F(feed_test, continues_from_a_catch_up_into_the_ring_and_live_events) {
  upstream.put("a", "1");
  upstream.put("a", "2");
  start();
  put("a", "3");
  const auto& seen = subscribe("a", 2, true);
  put("a", "4");
  EXPECT_THAT(seen, ElementsAre("a@2", "a@3<1", "a@4<2", "a@5<3"));
  EXPECT_EQ(source->statistics().catch_ups_started, 1U);
  EXPECT_EQ(upstream.open_watches(), 1U);
}

TEST_F(feed_test, a_catch_up_without_events_ends_by_progress) {
  upstream.put("outside");
  start({.prefixes = {"a"}});
  const auto& seen = subscribe("a", 1);
  put("a");
  wait(200ms);
  EXPECT_THAT(seen, ElementsAre("a@3"));
  EXPECT_EQ(upstream.open_watches(), 1U);
}

TEST_F(feed_test, catches_up_on_all_keys_if_the_upstream_cannot_confirm_a_quiet_one) {
  upstream.ignores_progress_requests = true;
  for (const auto& [version, delay] : {std::pair{"3.4.23", 1s}, {"3.6.0", 20s}}) {
    upstream.version = version;
    upstream.put("other");
    start();
    const auto& seen = subscribe("a", upstream.revision());
    put("other");
    wait(delay);
    EXPECT_EQ(source->statistics().catch_ups_started, 2U);
    EXPECT_EQ(source->statistics().catch_ups_waiting, 0U);
    put("a");
    EXPECT_THAT(seen, ElementsAre("a@" + std::to_string(upstream.revision())));
  }
}

TEST_F(feed_test, a_slow_upstream_is_not_asked_for_all_keys) {
  upstream.put("other");
  upstream.version.clear();
  start();
  subscribe("a", 2);
  upstream.version = "3.6.0";
  wait(6s);
  upstream.holds_events = true;
  subscribe("b", 2);
  wait(20s);
  EXPECT_EQ(source->statistics().catch_ups_started, 2U);
  EXPECT_EQ(source->statistics().catch_ups_waiting, 1U);
}

TEST_F(feed_test, delivers_previous_values_of_events_larger_than_the_ring) {
  start({.ring_bytes = 1});
  const auto& seen = subscribe("a", 0, true);
  put("a", "1");
  put("a", "2");
  EXPECT_THAT(seen, ElementsAre("a@2", "a@3<1"));
}

TEST_F(feed_test, an_event_does_not_wait_for_a_timer_of_a_quiet_prefix) {
  start({.prefixes = {"a", "x"}});
  const auto& seen = subscribe("a");
  put("a");
  put("a");
  EXPECT_THAT(seen, ElementsAre("a@2", "a@3"));
  EXPECT_EQ(upstream.progress_requests, 2);
}

TEST_F(feed_test, a_quiet_prefix_follows_the_upstream_revision) {
  start({.prefixes = {"a"}});
  put("outside");
  wait(1100ms);
  EXPECT_EQ(source->statistics().revision, 2);
}

TEST_F(feed_test, progress_requests_share_reads_and_wait_for_the_upstream_revision) {
  start();
  upstream.holds_events = true;
  put("a");
  const auto reads = upstream.member().calls.size();
  for (int i = 0; i < 10; ++i)
    request_progress();
  settle();
  EXPECT_THAT(listener.all<watch::progress_point>(), IsEmpty());
  EXPECT_EQ(source->statistics().lag_revisions, 1);
  upstream.holds_events = false;
  settle();
  ASSERT_EQ(listener.all<watch::progress_point>().size(), 10U);
  EXPECT_EQ(listener.take<watch::progress_point>()->published, 2);
  EXPECT_EQ(upstream.member().calls.size(), reads + 1);
}

TEST_F(feed_test, a_watch_from_now_skips_an_acknowledged_write) {
  start();
  upstream.holds_events = true;
  put("a");
  source->note_revision(2);
  const auto& from_now = subscribe("a");
  const auto& from_the_write = subscribe("a", 2);
  upstream.holds_events = false;
  put("a");
  EXPECT_THAT(from_now, ElementsAre("a@3"));
  EXPECT_THAT(from_the_write, ElementsAre("a@2", "a@3"));
}

TEST_F(feed_test, resumes_after_a_lost_connection) {
  start();
  const auto& seen = subscribe("a");
  put("a");
  upstream.drop_connections();
  put("a");
  wait(500ms);
  EXPECT_THAT(seen, ElementsAre("a@2", "a@3"));
  EXPECT_THAT(resets, IsEmpty());
  EXPECT_EQ(source->statistics().reconnects, 1U);
}

TEST_F(feed_test, replaces_a_silent_stream_once_reads_go_to_another_member) {
  start();
  upstream.holds_events = true;
  put("a");
  wait(7s);
  EXPECT_EQ(source->statistics().reconnects, 0U);
  upstream.member_number = 2;
  wait(2s);
  EXPECT_EQ(source->statistics().reconnects, 1U);
}

TEST_F(feed_test, is_unhealthy_while_no_stream_delivers_the_events_that_reads_show) {
  start();
  wait(35s);
  upstream.holds_events = true;
  put("a");
  wait(25s);
  EXPECT_TRUE(has_leader);
  wait(10s);
  EXPECT_THAT(source->statistics().problem, HasSubstr("has not advanced"));
  wait(30s);
  EXPECT_EQ(source->statistics().reconnects, 1U);
  EXPECT_FALSE(has_leader);
  upstream.holds_events = false;
  settle();
  EXPECT_TRUE(has_leader);
}

TEST_F(feed_test, asks_for_fragments_while_events_are_large_and_the_upstream_keeps_up) {
  const auto has_fragments = [this] {
    const auto& stream = *upstream.member().streams.back();
    return stream.request<etcdserverpb::WatchRequest>().create_request().fragment();
  };
  start();
  const auto& seen = subscribe("a");
  put("a");
  EXPECT_FALSE(has_fragments());
  put("a", std::string(20'000, 'v'));
  put("a");
  EXPECT_TRUE(has_fragments());
  EXPECT_THAT(seen, ElementsAre("a@2", "a@3", "a@4"));
  upstream.holds_events = true;
  put("a");
  wait(7s);
  EXPECT_TRUE(has_fragments());
  wait(55s);
  EXPECT_FALSE(has_fragments());
}

TEST_F(feed_test, reports_a_compacted_start_revision_as_the_upstream_does) {
  for (int i = 0; i < 4; ++i)
    upstream.put("a");
  upstream.compacted = 4;
  start();
  EXPECT_THAT(subscribe("a", 3), ElementsAre("compacted 4"));
}

TEST_F(feed_test, the_ring_serves_compacted_revisions_unless_the_relay_forwarded_the_compaction) {
  start();
  put("a");
  put("b");
  upstream.compacted = 3;
  EXPECT_THAT(subscribe("a", 2), ElementsAre("a@2"));
  source->note_compaction(3);
  EXPECT_THAT(subscribe("a", 2), ElementsAre("compacted 3"));
}

TEST_F(feed_test, ends_watches_and_recovers_after_missing_a_compaction) {
  start();
  const auto& missed = subscribe("a");
  const auto& future = subscribe("b", 4);
  upstream.drop_connections();
  upstream.put("a");
  upstream.put("c");
  upstream.put("b");
  upstream.compacted = 4;
  wait(500ms);
  EXPECT_THAT(missed, ElementsAre("compacted 4"));
  EXPECT_THAT(future, ElementsAre("b@4"));
  EXPECT_EQ(source->statistics().compactions_missed, 1U);
  EXPECT_EQ(source->statistics().problem, "");
}

TEST_F(feed_test, never_mixes_in_events_of_a_restored_cluster) {
  start();
  const auto& before = subscribe("a");
  put("a", "lost");
  upstream.drop_connections();
  upstream.log.clear();
  upstream.put("a", "new");
  upstream.put("a", "newer");
  wait(500ms);
  EXPECT_THAT(before, ElementsAre("a@2"));
  EXPECT_THAT(resets, ElementsAre(HasSubstr("restored")));
  EXPECT_THAT(subscribe("a", 3, true), ElementsAre("a@3<new"));
}

TEST_F(feed_test, starts_again_on_another_cluster) {
  start();
  upstream.drop_connections();
  upstream.id = 2;
  wait(500ms);
  EXPECT_THAT(resets, ElementsAre(HasSubstr("replaced")));
  EXPECT_EQ(actors.identity.cluster, cluster_id{2});
  EXPECT_TRUE(has_leader);
}

TEST_F(feed_test, is_unhealthy_while_the_upstream_refuses_it_and_keeps_trying) {
  start();
  const auto& seen = subscribe("a");
  for (const auto refusal : {errc::no_leader, errc::permission_denied}) {
    upstream.refusal = refusal;
    upstream.drop_connections();
    upstream.put("a");
    wait(3s);
    EXPECT_FALSE(has_leader);
    EXPECT_THAT(source->statistics().problem, HasSubstr(std::string{status_of(refusal).text}));
    upstream.refusal = errc::none;
    wait(3s);
    EXPECT_TRUE(has_leader);
  }
  EXPECT_THAT(seen, ElementsAre("a@2", "a@3"));
}

} // namespace
} // namespace troupe::relays
