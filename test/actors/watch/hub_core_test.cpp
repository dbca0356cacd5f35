#include "test/actors/watch/hub_fixture.hpp"

namespace troupe::watch {
namespace {

using texts = hub::texts;

TEST(hub_core, tells_each_watcher_what_concerns_it) {
  hub hub;
  hub.watch(1, interest_in("a"));
  hub.watch(2, interest_in("a", "c"));
  hub.watch(3, interest_in("x"));
  hub.publish({put(2, "a"), put(3, "b"), put(4, "d")});
  EXPECT_EQ(hub.heard_by(1), texts{"a@2"});
  EXPECT_EQ(hub.heard_by(2), (texts{"a@2", "b@3"}));
  EXPECT_EQ(hub.heard_by(3), texts{});
  EXPECT_EQ(hub.core.published(), 4);
  EXPECT_EQ(hub.core.sent(), 4);
}

TEST(hub_core, a_batch_holds_the_concerned_events_alone_and_its_whole_window) {
  hub hub;
  hub.watch(1, interest_in("b"));
  hub.publish({put(2, "a"), put(3, "b"), put(4, "d")});
  ASSERT_EQ(hub.messages.size(), 1u);
  const auto& batch = *hub.messages[0].batch;
  EXPECT_EQ(batch.first, 2);
  EXPECT_EQ(batch.last, 4);
  EXPECT_EQ(batch.term, term_t{3});
  ASSERT_EQ(batch.events.size(), 1u);
  EXPECT_FALSE(batch.events[0].encoded.empty());
  EXPECT_TRUE(batch.events[0].encoded_with_previous.empty());
  EXPECT_EQ(hub.messages[0].which, nullptr);
}

TEST(hub_core, a_registration_comes_too_late_for_what_is_published) {
  hub hub{{.slice = 1}};
  hub.watch(1, interest_in("a"));
  hub.watch(2, interest_in("a"));
  hub.publish({put(2, "a")});
  // The second watcher waits for the next slice; this change waits behind it.
  hub.publish({put(3, "a", 2)});
  hub.watch(3, interest_in("a"));
  EXPECT_EQ(hub.core.published(), 3);
  hub.publish({put(4, "a", 3)});
  hub.tick_to_the_end();
  EXPECT_EQ(hub.heard_by(1), (texts{"a@2", "a@3", "a@4"}));
  EXPECT_EQ(hub.heard_by(2), (texts{"a@2", "a@3", "a@4"}));
  EXPECT_EQ(hub.heard_by(3), texts{"a@4"});
}

TEST(hub_core, a_registration_can_begin_after_an_unpublished_revision) {
  hub hub;
  hub.core.add(interest_in("a"), {1}, 3);
  hub.publish({put(2, "a")});
  hub.publish({put(3, "a", 2), put(4, "a", 3)});
  EXPECT_EQ(hub.heard_by(1), texts{"a@4"});
}

TEST(hub_core, lost_changes_are_a_gap_for_every_watcher) {
  hub hub{{.slice = 1}};
  hub.watch(1, interest_in("a"));
  hub.watch(2, interest_in("b"));
  hub.watch(3, interest_in("c"));
  hub.core.drop(3);
  hub.publish({put(2, "a")});
  hub.publish({put(3, "a", 2)});
  hub.take([&](auto& out) { hub.core.on_loss(9, out); });
  hub.publish({put(10, "b")});
  hub.tick_to_the_end();
  EXPECT_EQ(hub.heard_by(1), (texts{"a@2", "gap 3-9"}));
  EXPECT_EQ(hub.heard_by(2), (texts{"gap 3-9", "b@10"}));
  EXPECT_EQ(hub.heard_by(3), texts{});
}

TEST(hub_core, registering_again_replaces) {
  hub hub;
  hub.watch(1, interest_in("a"));
  hub.watch(1, interest_in("b"));
  EXPECT_EQ(hub.core.watchers(), 1u);
  hub.publish({put(2, "a"), put(3, "b")});
  EXPECT_EQ(hub.heard_by(1), texts{"b@3"});
}

TEST(hub_core, asks_for_what_was_there_before_and_keeps_the_order_meanwhile) {
  hub hub;
  hub.watch(1, with_previous(interest_in("a")));
  hub.watch(2, interest_in("b"));
  hub.publish({put(2, "b"), put(3, "a", 5)});
  ASSERT_TRUE(hub.asked.has_value());
  EXPECT_EQ(hub.asked->which, std::vector<std::uint32_t>{1});
  hub.publish({put(4, "b", 2)});
  hub.publish({deletion(5, "a")});
  EXPECT_TRUE(hub.sent.empty());
  hub.answer_previous();
  EXPECT_EQ(hub.heard_by(2), (texts{"b@2"}));
  EXPECT_EQ(hub.heard_by(1), (texts{"a@3"}));
  hub.answer_previous();
  EXPECT_EQ(hub.heard_by(2), (texts{"b@4"}));
  EXPECT_EQ(hub.heard_by(1), (texts{"a@5"}));
  EXPECT_EQ(hub.messages.back()[0].encoded_with_previous.view(), "filled");
}

TEST(hub_core, who_wants_more_of_what_was_before_than_fits_is_told_of_a_gap) {
  hub hub;
  hub.watch(1, with_previous(interest_in("a")));
  hub.watch(2, with_previous(interest_in("b")));
  hub.watch(3, interest_in("b"));
  hub.publish({deletion(2, "a"), deletion(3, "b")});
  hub.asked->which.pop_back();
  hub.answer_previous();
  EXPECT_EQ(hub.heard_by(1), texts{"a@2"});
  EXPECT_EQ(hub.heard_by(2), texts{"gap 2-3"});
  EXPECT_EQ(hub.heard_by(3), texts{"b@3"});
}

TEST(hub_core, nobody_asks_what_was_before_a_creation) {
  hub hub;
  hub.watch(1, with_previous(interest_in("a")));
  hub.publish({put(2, "a")});
  EXPECT_FALSE(hub.asked.has_value());
  ASSERT_EQ(hub.heard_by(1), texts{"a@2"});
  EXPECT_FALSE(hub.messages[0][0].encoded_with_previous.empty());
}

TEST(hub_core, an_answer_to_another_question_is_passed_over) {
  hub hub;
  hub.watch(1, with_previous(interest_in("a")));
  hub.publish({put(2, "a", 2)});
  hub.take([&](auto& out) { hub.core.on_previous(hub.asked->request + 1, out); });
  EXPECT_TRUE(hub.sent.empty());
  hub.answer_previous();
  EXPECT_EQ(hub.heard_by(1), texts{"a@2"});
}

TEST(hub_core, progress_comes_behind_what_was_published_before_the_question) {
  hub hub{{.slice = 2}};
  hub.ask();
  EXPECT_EQ(hub.progress, std::vector<std::int64_t>{1});
  for (std::uint64_t i = 1; i <= 3; ++i)
    hub.watch(i, interest_in("a"));
  hub.publish({put(2, "a")});
  hub.ask();
  hub.publish({put(3, "b")});
  EXPECT_EQ(hub.progress.size(), 1u);
  EXPECT_EQ(hub.sent.size(), 2u);
  hub.tick();
  EXPECT_EQ(hub.sent.size(), 3u);
  EXPECT_EQ(hub.progress.size(), 1u) << "the last watcher has not run";
  hub.tick();
  EXPECT_EQ(hub.progress, (std::vector<std::int64_t>{1, 2}));
  // The batch that concerned nobody was done with, too.
  EXPECT_EQ(hub.core.sent(), 3);
}

TEST(hub_core, sends_no_later_event_until_it_has_answered_a_question) {
  hub hub;
  hub.watch(1, interest_in("a"));
  hub.publish({put(2, "a")});
  hub.ask();
  hub.publish({put(3, "a", 2)});
  EXPECT_EQ(hub.heard_by(1), texts{"a@2"});
  hub.tick();
  EXPECT_EQ(hub.progress, std::vector<std::int64_t>{2});
  EXPECT_EQ(hub.heard_by(1), texts{"a@3"});
}

TEST(hub_core, compares_what_has_waited_in_parts) {
  hub hub{{.slice = 1, .compared = 2, .queue = {.merge_revisions = 1}}};
  hub.watch(1, interest_in("a"));
  hub.watch(2, interest_in("a"));
  hub.watch(3, interest_in("c"));
  hub.publish({put(2, "a")});
  hub.publish({put(3, "b"), put(4, "b", 2), put(5, "c")});
  hub.tick();
  EXPECT_EQ(hub.core.sent(), 2);
  hub.tick();
  EXPECT_EQ(hub.core.sent(), 4);
  EXPECT_EQ(hub.heard_by(3), texts{});
  hub.tick();
  EXPECT_EQ(hub.core.sent(), 5);
  EXPECT_EQ(hub.heard_by(3), texts{"c@5"});
}

TEST(hub_core, the_floor_and_the_term_move_without_changes) {
  hub hub;
  hub.publish({put(2, "a")});
  hub.floor = 2;
  hub.publish({});
  EXPECT_EQ(hub.core.floor(), 2);
  EXPECT_EQ(hub.core.published(), 2);
  EXPECT_EQ(hub.core.term(), term_t{3});
  hub_core<numbered>::output out;
  EXPECT_THROW(hub.core.on_publish({.first = 4, .last = 4}, 2, out), invariant_error);
}

} // namespace
} // namespace troupe::watch
