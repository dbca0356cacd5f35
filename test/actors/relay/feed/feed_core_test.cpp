#include "actors/relay/feed/feed_core.hpp"
#include "actors/relay/feed/prefix_set.hpp"
#include "test/actors/relay/feed/feed_fixture.hpp"

namespace troupe::relays {
namespace {

using mvcc::key_range;

TEST(prefix_set, merges_duplicate_nested_and_adjacent_prefixes) {
  const prefix_set set{{"b", "a/x", "a", "a", "d/"}};
  EXPECT_THAT(set.ranges(), ElementsAre(key_range{"a", "c"}, key_range{"d/", "d0"}));
}

TEST(prefix_set, covers_only_ranges_within_one_prefix) {
  const prefix_set set{{"a/", "c/", "\xff"}};
  EXPECT_EQ(set.index_of({"c/", "c0"}), 1U);
  EXPECT_TRUE(set.covers(key_range::of("a/key", "")));
  EXPECT_TRUE(set.covers({"\xff\x01", std::nullopt}));
  EXPECT_FALSE(set.covers(key_range::of("a", "")));
  EXPECT_FALSE(set.covers(key_range::of("a0", "")));
  EXPECT_FALSE(set.covers({"a/", "c0"}));
  EXPECT_FALSE(set.covers({"c/", std::nullopt}));
}

TEST(prefix_set, no_prefix_or_an_empty_one_means_all_keys) {
  EXPECT_THAT(prefix_set{{}}.ranges(), ElementsAre(key_range{}));
  EXPECT_THAT((prefix_set{{"a", ""}}.ranges()), ElementsAre(key_range{}));
}

/// Returns "first-last:" and "key@main.sub" for each event, and forgets the publications.
std::string take_publications(feed_output& out) {
  std::string text;
  for (const auto& next : std::exchange(out.publications, {})) {
    text += std::to_string(next.first) + "-" + std::to_string(next.last) + ":";
    for (const auto& event : next.events)
      text += event.kv.key + "@" + std::to_string(event.at.main) + "."
              + std::to_string(event.at.sub) + " ";
    text += next.lost ? "lost " : "";
  }
  return text;
}

TEST(feed_core, publishes_up_to_the_slowest_prefix) {
  feed_core core{{}, 2, 10};
  feed_output out;
  core.on_events(0, events_of({{12, "a"}, {14, "a"}}), 14, out);
  EXPECT_EQ(take_publications(out), "");
  EXPECT_EQ(core.wanted_revision(), 14);
  core.on_events(1, events_of({{11, "b"}, {12, "b"}}), 12, out);
  EXPECT_EQ(take_publications(out), "11-12:b@11.0 a@12.0 b@12.1 ");
  core.on_events(1, {}, 20, out);
  EXPECT_EQ(take_publications(out), "13-14:a@14.0 ");
  EXPECT_EQ(core.wanted_revision(), 14) << "progress alone causes no further requests";
}

TEST(feed_core, pauses_only_the_prefix_that_is_far_ahead) {
  feed_core core{{.backlog_bytes = 100'000}, 2, 10};
  feed_output out;
  core.on_events(0, puts_between(11, 11, 30'000), 11, out);
  EXPECT_TRUE(core.is_paused(0));
  EXPECT_FALSE(core.is_paused(1));
  core.on_events(1, {}, 11, out);
  EXPECT_FALSE(core.is_paused(0));
}

TEST(feed_core, pauses_the_upstream_until_the_hub_has_sent_its_backlog) {
  feed_core core{{.backlog_bytes = 100'000}, 1, 10};
  feed_output out;
  core.on_events(0, puts_between(11, 11), 11, out);
  EXPECT_FALSE(out.flush_hub);
  core.on_events(0, puts_between(12, 12, 30'000), 12, out);
  EXPECT_TRUE(std::exchange(out.flush_hub, false));
  core.on_events(0, puts_between(13, 13, 60'000), 13, out);
  EXPECT_FALSE(out.flush_hub);
  core.on_hub_flushed(out);
  EXPECT_TRUE(out.flush_hub);
  EXPECT_TRUE(core.is_paused(0));
  core.on_hub_flushed(out);
  EXPECT_FALSE(core.is_paused(0));
}

TEST(feed_core, a_missed_compaction_keeps_later_events_of_other_prefixes) {
  feed_core core{{}, 2, 10};
  feed_output out;
  core.on_events(0, events_of({{12, "a"}, {21, "a"}}), 21, out);
  core.on_compacted(20, out);
  EXPECT_EQ(take_publications(out), "11-19:lost ");
  core.on_events(1, events_of({{15, "b"}, {22, "b"}}), 22, out);
  EXPECT_EQ(take_publications(out), "20-21:a@21.0 ");
  EXPECT_EQ(core.ring().first(), 20);
}

TEST(feed_core, a_read_of_an_unpublished_revision_waits_for_it) {
  feed_core core{{}, 1, 10};
  feed_output out;
  core.read({1, 0, interest_in("k"), {12, 12, any_size}}, out);
  core.advance({}, false, out);
  EXPECT_THAT(out.history.answers, IsEmpty());
  EXPECT_EQ(core.wanted_revision(), 12);
  core.on_events(0, puts_between(11, 13), 13, out);
  core.advance({}, false, out);
  EXPECT_THAT(names_of(out.history.answers.at(0).found.events), ElementsAre("k@12"));
  EXPECT_THAT(out.history.started, IsEmpty());
}

TEST(feed_core, a_catch_up_serves_nothing_that_is_not_published) {
  feed_core core{{}, 1, 10};
  feed_output out;
  core.read({1, 0, interest_in("k"), {10, 12, any_size}}, out);
  core.advance({}, false, out);
  core.catch_ups().on_events(out.history.started.at(0).id, 0, puts_between(10, 12), 12);
  core.advance({}, false, out);
  EXPECT_THAT(names_of(out.history.answers.at(0).found.events), ElementsAre("k@10"));
}

} // namespace
} // namespace troupe::relays
