#include "actors/watch/watcher/response_encoding.hpp"

#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace troupe::watch {
namespace {

using etcdserverpb::WatchResponse;

/// Entries of one WatchResponse, all in one buffer.
watch_events encoded_events(const std::vector<std::size_t>& sizes, bool one_buffer = true) {
  std::string bytes;
  std::vector<std::size_t> ends;
  for (auto size : sizes) {
    WatchResponse response;
    response.add_events()->mutable_kv()->set_value(std::string(size, 'v'));
    bytes += response.SerializeAsString();
    ends.push_back(bytes.size());
  }
  blob buffer{bytes};
  auto batch = std::make_shared<event_batch>();
  std::size_t begin = 0;
  for (auto end : ends) {
    batch_event event;
    event.encoded = one_buffer ? buffer.slice(begin, end - begin)
                               : blob{std::string{buffer.view().substr(begin, end - begin)}};
    batch->events.push_back(std::move(event));
    begin = end;
  }
  return {.batch = std::move(batch)};
}

constexpr response_identity identity{cluster_id{1}, member_id{2}};

WatchResponse parsed(const watch_piece& piece) {
  WatchResponse response;
  EXPECT_TRUE(response.ParseFromString(std::string{encode_frame(identity, *piece.frame)}
                                       + std::string{piece.bytes.view()}));
  return response;
}

std::vector<watch_piece> pieces_of(const watch_events& events, const response_frame& frame = {},
                                   std::size_t fragment_bytes = 0,
                                   const watch_interest& interest = {}) {
  watch_delivery delivery;
  if (!encode_events(events, packed_interest{interest}, identity, frame, fragment_bytes, delivery))
    return {};
  delivery.more.insert(delivery.more.begin(), std::move(delivery.piece));
  return std::move(delivery.more);
}

TEST(encode_events, shares_what_was_encoded_before) {
  auto events = encoded_events({5, 6, 7});
  auto pieces = pieces_of(events, {3, 4, term_t{5}});
  ASSERT_EQ(pieces.size(), 1u);
  EXPECT_EQ(pieces[0].bytes.view().data(), events[0].encoded.view().data());
  auto response = parsed(pieces[0]);
  EXPECT_EQ(response.events_size(), 3);
  EXPECT_EQ(response.watch_id(), 3);
  EXPECT_EQ(response.header().revision(), 4);
  EXPECT_EQ(response.header().raft_term(), 5u);
}

TEST(encode_events, watchers_of_the_same_events_share_one_copy) {
  const auto events = encoded_events({2'000, 3'000, 4'000, 5'000}, false);
  const auto subset = [&](std::vector<std::uint32_t> which) {
    return pieces_of({events.batch, std::make_shared<std::vector<std::uint32_t>>(which)}).at(0);
  };
  const auto first = subset({0, 1, 3});
  EXPECT_EQ(subset({0, 1, 3}).bytes.view().data(), first.bytes.view().data());
  EXPECT_EQ(parsed(subset({0, 2, 3})).events(1).kv().value().size(), 4'000u);
}

static_assert(std::is_aggregate_v<event_batch>);
static_assert(std::is_copy_constructible_v<event_batch> && std::is_copy_assignable_v<event_batch>);
static_assert(std::is_nothrow_default_constructible_v<event_batch>);
static_assert(std::is_nothrow_move_constructible_v<event_batch>);
static_assert(std::is_nothrow_move_assignable_v<event_batch>);
static_assert(std::is_nothrow_swappable_v<event_batch>);

TEST(event_batch, binds_to_four_names) {
  event_batch batch{1, 2, term_t{3}, {}};
  auto& [first, last, term, events] = batch;
  events.resize(4);
  const auto& [same_first, same_last, same_term, same_events] = batch;
  auto [new_first, new_last, new_term, new_events] = batch;
  EXPECT_EQ(&same_first, &first);
  EXPECT_EQ(new_last, 2);
  EXPECT_EQ(new_term.value, 3u);
  EXPECT_EQ(new_events.size(), 4u);
}

TEST(event_batch, assignment_drops_cached_concatenations) {
  auto batch = std::make_shared<event_batch>(*encoded_events({2'000, 3'000}, false).batch);
  pieces_of({batch});
  *batch = *encoded_events({4'000, 5'000}, false).batch;
  EXPECT_EQ(parsed(pieces_of({batch}).at(0)).events(0).kv().value().size(), 4'000u);
}

TEST(next_response, cuts_large_batches_between_revisions_only) {
  auto batch = std::make_shared<event_batch>();
  for (const auto& [revision, bytes] : std::vector<std::pair<std::int64_t, std::size_t>>{
         {1, 10}, {2, 10}, {3, 50'000}, {3, 50'000}, {4, 100'000}, {5, 10}}) {
    auto& event = batch->events.emplace_back();
    event.change.at.main = revision;
    event.encoded = blob{std::string(bytes, 'v')};
  }
  std::vector<std::size_t> ends{0};
  while (ends.back() < batch->events.size())
    ends.push_back(next_response({batch}, packed_interest{watch_interest{}}, ends.back()).last);
  EXPECT_EQ(ends, (std::vector<std::size_t>{0, 2, 4, 5, 6}));
}

TEST(encode_events, divides_the_wanted_events_of_a_current_watch_by_revision) {
  auto batch = std::make_shared<event_batch>(*encoded_events({5, 6, 7, 8}).batch);
  auto& events = batch->events;
  events[0].change.at.main = events[1].change.at.main = 4;
  events[2].change.at.main = 5;
  events[2].change.kind = mvcc::event::type::deletion;
  events[3].change.at.main = 6;
  const packed_interest puts{watch_interest{.deletions = false}};
  watch_delivery delivery;
  encode_events({batch}, puts, identity, {}, 0, delivery, {}, revision_grouping::one_response_each);
  const auto sizes = delivery.piece.revisions;
  ASSERT_EQ(sizes.size(), 2U);
  EXPECT_EQ(sizes[0].revision, 4);
  EXPECT_EQ(sizes[0].bytes, events[0].encoded.size() + events[1].encoded.size());
  EXPECT_EQ(sizes[1].revision, 6);
  EXPECT_EQ(sizes[0].bytes + sizes[1].bytes, delivery.piece.bytes.size());
  encode_events({batch}, puts, identity, {}, 0, delivery, {}, revision_grouping::joined);
  EXPECT_TRUE(delivery.piece.revisions.empty());
}

TEST(encode_events, copies_what_lies_apart) {
  auto pieces = pieces_of(encoded_events({5, 6}, false));
  ASSERT_EQ(pieces.size(), 1u);
  EXPECT_EQ(parsed(pieces[0]).events(1).kv().value().size(), 6u);
}

TEST(encode_events, leaves_out_the_kinds_that_nobody_wants) {
  auto events = encoded_events({5});
  EXPECT_TRUE(pieces_of(events, {}, 0, {.puts = false}).empty());
  EXPECT_EQ(pieces_of(events, {}, 0, {.deletions = false}).size(), 1u);
}

TEST(encode_events, a_large_response_is_cut_and_all_but_the_last_piece_say_so) {
  auto pieces = pieces_of(encoded_events({400, 400, 400, 3'000, 10}), {8}, 1'000);
  ASSERT_EQ(pieces.size(), 4u);
  std::vector<int> sizes;
  std::vector<bool> fragments;
  for (const auto& piece : pieces) {
    auto response = parsed(piece);
    EXPECT_EQ(response.watch_id(), 8);
    sizes.push_back(response.events_size());
    fragments.push_back(response.fragment());
  }
  EXPECT_EQ(sizes, (std::vector<int>{2, 1, 1, 1}));
  EXPECT_EQ(fragments, (std::vector<bool>{true, true, true, false}));
}

TEST(encode_frame, says_the_same_as_protobuf) {
  for (const response_frame& frame :
       {response_frame{}, response_frame{-1, 2, term_t{3}}, response_frame{INT64_MAX, 2, term_t{3}},
        response_frame{5, INT64_MAX, term_t{UINT64_MAX}, true}, response_frame{5, 6, term_t{7}},
        response_frame{-1, -1, term_t{UINT64_MAX}, true}})
    for (const auto& who :
         {identity, response_identity{cluster_id{UINT64_MAX}, member_id{UINT64_MAX}}})
      EXPECT_EQ(encode_frame(who, frame), response_of(who, frame).SerializeAsString());
}

TEST(encode_events, one_event_is_never_cut) {
  auto pieces = pieces_of(encoded_events({3'000}), {}, 1'000);
  ASSERT_EQ(pieces.size(), 1u);
  EXPECT_FALSE(parsed(pieces[0]).fragment());
}

} // namespace
} // namespace troupe::watch
