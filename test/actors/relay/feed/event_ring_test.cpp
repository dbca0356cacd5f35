#include "actors/relay/feed/event_ring.hpp"
#include "test/actors/relay/feed/feed_fixture.hpp"

namespace troupe::relays {
namespace {

TEST(upstream_events, encodes_events_as_the_upstream_did) {
  etcdserverpb::WatchResponse sent;
  auto& event = *sent.add_events();
  event.set_type(mvccpb::Event::DELETE);
  event.mutable_kv()->set_key("k");
  event.mutable_kv()->set_mod_revision(7);
  event.mutable_prev_kv()->set_key("k");
  event.mutable_prev_kv()->set_value("before");
  event.mutable_prev_kv()->set_lease(-5);
  clients::wire::watch_response copy;
  ASSERT_TRUE(clients::wire::decode(sent.SerializeAsString(), copy));
  const auto events = take_events(copy);
  EXPECT_EQ(events.at(0).encoded_with_previous.view(), sent.SerializeAsString());
  event.clear_prev_kv();
  EXPECT_EQ(events.at(0).encoded.view(), sent.SerializeAsString());
}

TEST(event_ring, reads_a_range_within_a_window) {
  event_ring ring{2, any_size};
  ring.append(events_of({{2, "a"}, {3, "b"}, {3, "c"}, {5, "b"}, {6, "b"}}), 9);
  const auto found = ring.read(interest_in("b", "d"), {3, 5, any_size});
  EXPECT_THAT(names_of(found.events), ElementsAre("b@3", "c@3", "b@5"));
  EXPECT_EQ(found.last, 5);
}

TEST(event_ring, a_read_without_events_covers_the_window) {
  event_ring ring{2, 4096};
  ring.append(puts_between(2, 50), 60);
  const auto found = ring.read(interest_in("other"), {2, 100, any_size});
  EXPECT_EQ(found.events.size(), 0U);
  EXPECT_EQ(found.last, 60);
}

TEST(event_ring, never_splits_a_transaction) {
  event_ring ring{2, 16};
  ring.append(events_of({{2, "a"}, {2, "b"}, {2, "c"}, {3, "a"}}), 3);
  const auto found = ring.read(interest_in("a", "z"), {2, 3, 1});
  EXPECT_THAT(names_of(found.events), ElementsAre("a@2", "b@2", "c@2"));
  EXPECT_EQ(found.last, 2);
}

TEST(event_ring, readers_share_the_events) {
  event_ring ring{2, any_size};
  ring.append(puts_between(2, 9), 9);
  EXPECT_EQ(ring.read(interest_in("k"), {2, 9, any_size}).events.batch,
            ring.read(interest_in("a", "z"), {5, 9, any_size}).events.batch);
}

TEST(event_ring, frequent_reads_do_not_leave_tiny_blocks) {
  event_ring ring{2, any_size};
  for (std::int64_t main = 2; main <= 21; ++main) {
    ring.append(puts_between(main, main), main);
    EXPECT_EQ(ring.read(interest_in("k"), {main, main, any_size}).events.size(), 1U);
  }
  EXPECT_EQ(ring.read(interest_in("k"), {2, 21, any_size}).events.size(), 20U);
}

TEST(event_ring, stays_within_its_size_and_keeps_the_newest_events) {
  constexpr std::size_t capacity = 64 << 10;
  event_ring ring{2, capacity};
  for (std::int64_t main = 2; main <= 500; ++main) {
    ring.append(puts_between(main, main, 1000), main);
    ring.trim(capacity);
    ASSERT_LE(ring.bytes(), capacity);
  }
  // Each event holds its value twice: decoded and encoded.
  EXPECT_GT(ring.first(), 500 - 32);
  EXPECT_LT(ring.first(), 500 - 16);
  EXPECT_EQ(ring.find({ring.first() - 1, 0}), nullptr);
  EXPECT_NE(ring.find({ring.first(), 0}), nullptr);
  EXPECT_NE(ring.find({500, 0}), nullptr);
}

TEST(event_ring, drops_a_transaction_that_is_larger_than_the_ring) {
  event_ring ring{2, 4096};
  ring.append(puts_between(2, 2, 10'000), 2);
  ring.trim(4096);
  EXPECT_EQ(ring.bytes(), 0U);
  EXPECT_EQ(ring.first(), 3);
}

TEST(event_ring, frees_the_concatenations_of_finished_readers) {
  event_ring ring{2, any_size};
  ring.append(puts_between(2, 3), 3);
  int builds = 0;
  const auto concatenate = [&](const watch::watch_events& events) {
    const blob* const parts[] = {&events[0].encoded, &events[1].encoded};
    events.batch->concatenations.get(parts, [&] { return blob{std::to_string(++builds)}; });
  };
  const auto read = [&] { return ring.read(interest_in("k"), {2, 3, any_size}).events; };
  {
    const auto held = read();
    concatenate(held);
    concatenate(read());
    EXPECT_EQ(builds, 1);
  }
  concatenate(read());
  EXPECT_EQ(builds, 2);
}

} // namespace
} // namespace troupe::relays
