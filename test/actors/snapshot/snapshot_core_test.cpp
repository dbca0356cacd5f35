#include "actors/snapshot/receiver_core.hpp"
#include "actors/snapshot/sender_core.hpp"
#include "actors/snapshot/source_picker.hpp"
#include "storage/fs/crc32c.hpp"

#include <gtest/gtest.h>
#include <map>
#include <random>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::snapshot {
namespace {

constexpr member_id leader{1};
constexpr member_id follower{2};
constexpr entry_id at{{3}, {100}};

std::uint32_t checksum_of(std::string_view bytes) {
  return storage::crc32c(std::as_bytes(std::span{bytes}));
}

snapshot_file file_of(std::string name, std::string_view content) {
  return {std::move(name), content.size(), checksum_of(content)};
}

/// Sender and receiver with their disks, and the messages between them in the test's hand.
struct transfer_pair {
  using message = std::variant<snapshot_offer, snapshot_request, snapshot_chunk, snapshot_end>;

  explicit transfer_pair(std::map<std::string, std::string> content, sender_limits sending = {},
                         receiver_limits receiving = {})
      : source(std::move(content)), sender(leader, 1, sending), receiver(follower, receiving) {}

  void want() {
    sender_output out;
    sender.on(snapshot_wanted{follower, {5}}, out);
    carry_out(std::move(out));
  }

  void tick() {
    sender_output sent;
    sender.on_tick(sent);
    carry_out(std::move(sent));
    receiver_output received;
    receiver.on_tick(received);
    carry_out(std::move(received));
  }

  void deliver(std::size_t position) {
    auto next = std::move(way[position]);
    way.erase(way.begin() + static_cast<std::ptrdiff_t>(position));
    deliver(next);
  }

  void deliver(const message& next) {
    sender_output sent;
    receiver_output received;
    if (auto* offer = std::get_if<snapshot_offer>(&next))
      receiver.on(*offer, applied, received);
    else if (auto* chunk = std::get_if<snapshot_chunk>(&next))
      receiver.on(*chunk, received);
    else if (auto* request = std::get_if<snapshot_request>(&next))
      sender.on(*request, sent);
    else
      sender.on(std::get<snapshot_end>(next), sent);
    carry_out(std::move(sent));
    carry_out(std::move(received));
  }

  void deliver_all() {
    while (!way.empty())
      deliver(0);
  }

  void carry_out(sender_output out) {
    for (auto& [to, offer] : out.offers)
      way.push_back(std::move(offer));
    for (const auto& piece : out.to_read) {
      auto bytes = source.at(made.files.at(piece.file).name).substr(piece.offset, piece.bytes);
      sent_bytes += bytes.size();
      auto checksum = checksum_of(bytes);
      way.push_back(snapshot_chunk{leader, piece.transfer, piece.file, piece.offset, checksum,
                                   blob{std::move(bytes)}});
    }
    results.insert(results.end(), out.results.begin(), out.results.end());
    discarded += out.discard ? 1 : 0;
    if (out.prepare) {
      ++prepared;
      made = {at, {}};
      for (const auto& [name, content] : source)
        made.files.push_back(file_of(name, content));
      sender_output next;
      sender.on_prepared(made, next);
      carry_out(std::move(next));
    }
  }

  void carry_out(receiver_output out) {
    if (out.begin) {
      std::map<std::string, std::string> kept;
      for (auto file : out.begin->kept)
        kept[out.begin->what.files[file].name] = target.at(out.begin->what.files[file].name);
      target = std::move(kept);
      taking = out.begin->what;
      for (const auto& file : taking.files)
        target[file.name].resize(file.bytes);
    }
    for (const auto& piece : out.to_write) {
      auto& content = target.at(taking.files.at(piece.file).name);
      content.replace(piece.offset, piece.content.size(), piece.content.view());
    }
    for (auto& request : out.requests)
      way.push_back(request);
    if (out.complete)
      completed = *out.complete;
    if (out.end)
      way.push_back(out.end->second);
    for (auto file : out.to_check) {
      if (spoil_next_file && !target.at(taking.files[file].name).empty()) {
        target.at(taking.files[file].name)[0] ^= 1;
        spoil_next_file = false;
      }
      receiver_output next;
      const auto& wanted = taking.files.at(file);
      checked.push_back(wanted.name);
      receiver.on_checked(file, checksum_of(target.at(wanted.name)) == wanted.checksum, next);
      carry_out(std::move(next));
    }
  }

  std::map<std::string, std::string> source;
  std::map<std::string, std::string> target;
  sender_core sender;
  receiver_core receiver;
  log_index applied{5};
  checkpoint made;
  snapshot_offer taking;
  std::vector<message> way;
  std::vector<snapshot_result> results;
  std::optional<entry_id> completed;
  std::vector<std::string> checked;
  bool spoil_next_file = false;
  std::uint64_t sent_bytes = 0;
  int prepared = 0;
  int discarded = 0;
};

std::map<std::string, std::string> some_content(std::mt19937_64& random) {
  std::map<std::string, std::string> content;
  for (auto files = 1 + random() % 6; files > 0; --files) {
    std::string bytes(random() % 3 == 0 ? 0 : random() % 5'000, '\0');
    for (auto& byte : bytes)
      byte = static_cast<char>(random());
    content["file" + std::to_string(files)] = std::move(bytes);
  }
  return content;
}

const std::map<std::string, std::string> two_files{{"a", std::string(1000, 'a')},
                                                   {"b", std::string(300, 'b')}};

constexpr sender_limits small_sender{.chunk_bytes = 100};
constexpr receiver_limits small_receiver{.chunk_bytes = 100, .chunks_in_flight = 4};

TEST(snapshot_core, takes_a_state_over_and_says_so) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  pair.deliver_all();
  EXPECT_EQ(pair.completed, at);
  EXPECT_EQ(pair.target, two_files);
  ASSERT_EQ(pair.results.size(), 1u);
  EXPECT_TRUE(pair.results[0].installed);
  EXPECT_EQ(pair.results[0].at, at);
  EXPECT_EQ(pair.discarded, 1);
  EXPECT_EQ(pair.sent_bytes, 1300u);
}

TEST(snapshot_core, no_more_is_under_way_than_the_receiver_can_take) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  while (!pair.way.empty()) {
    EXPECT_LE(pair.way.size(), 4u);
    pair.deliver(0);
  }
}

TEST(snapshot_core, the_sender_leaves_the_disk_to_others_beyond_its_share) {
  auto limits = small_sender;
  limits.bytes_per_tick = 200;
  transfer_pair pair{two_files, limits, small_receiver};
  pair.want();
  pair.deliver_all();
  EXPECT_EQ(pair.sent_bytes, 200u);
  pair.tick();
  pair.deliver_all();
  EXPECT_EQ(pair.sent_bytes, 400u);
}

TEST(snapshot_core, of_a_state_that_is_not_ahead_nothing_is_sent) {
  transfer_pair pair{two_files};
  pair.applied = at.index;
  pair.want();
  pair.deliver_all();
  EXPECT_FALSE(pair.completed);
  EXPECT_EQ(pair.sent_bytes, 0u);
  ASSERT_EQ(pair.results.size(), 1u);
  EXPECT_TRUE(pair.results[0].installed) << "it is there already";
}

/// Asks all at once, answers `per_tick` of them in each tick. @returns the longest queue in the
/// second half of the transfer.
std::size_t longest_queue(std::size_t per_tick) {
  transfer_pair pair{{{"a", std::string(60'000, 'a')}}, small_sender, {.chunk_bytes = 100}};
  pair.want();
  std::size_t longest = 0;
  for (int i = 0; pair.results.empty(); ++i) {
    for (std::size_t answered = 0; answered < per_tick && !pair.way.empty(); ++answered)
      pair.deliver(0);
    if (pair.sent_bytes > 30'000)
      longest = std::max(longest, pair.way.size());
    pair.tick();
    EXPECT_LT(i, 5'000) << "it takes too long";
  }
  EXPECT_EQ(pair.completed, at);
  return longest;
}

TEST(snapshot_core, no_queue_grows_on_a_slow_way) {
  EXPECT_LE(longest_queue(1), 4u) << "of 32 that the receiver could take";
  EXPECT_GE(longest_queue(1000), 16u);
}

/// Returns the requests in flight after 20 round trips. `disturb` runs before the tenth, and
/// returns whether the receiver misses that round trip's ticks.
std::size_t settled_window(unsigned round_trip_ticks, bool (*disturb)(transfer_pair&) = nullptr) {
  transfer_pair pair{{{"a", std::string(60'000, 'a')}},
                     small_sender,
                     {.chunk_bytes = 100,
                      .chunks_in_flight = 4,
                      .chunks_per_tick = 3,
                      .distant_chunks_in_flight = 16}};
  pair.want();
  pair.deliver(0);
  for (std::uint64_t trip = 1; trip <= 20; ++trip) {
    const bool stalled = trip == 10 && disturb != nullptr && disturb(pair);
    for (unsigned i = 0; i < round_trip_ticks && !stalled; ++i)
      pair.tick();
    pair.receiver.at(trip * round_trip_ticks);
    for (int direction = 0; direction < 2; ++direction)
      for (const auto& message : std::exchange(pair.way, {}))
        pair.deliver(message);
  }
  return pair.way.size();
}

TEST(snapshot_core, window_covers_the_round_trip_up_to_its_bound) {
  EXPECT_EQ(settled_window(0), 4U);
  EXPECT_EQ(settled_window(3), 11U);
  EXPECT_EQ(settled_window(6), 16U);
}

TEST(snapshot_core, ticks_missed_during_an_fsync_do_not_shrink_the_window) {
  EXPECT_EQ(settled_window(3, [](transfer_pair&) { return true; }), 11U);
}

TEST(snapshot_core, a_lost_request_does_not_shrink_the_window_for_good) {
  const auto drop = [](transfer_pair& pair) {
    pair.way.pop_back();
    return false;
  };
  EXPECT_EQ(settled_window(3, drop), 11U);
}

TEST(snapshot_core, after_a_failure_to_write_everything_is_sent_again) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  while (pair.checked.empty())
    pair.deliver(0);
  receiver_output failed;
  pair.receiver.on_failure(errc::disk_full, failed);
  ASSERT_TRUE(failed.end);
  EXPECT_EQ(failed.end->second.result, errc::disk_full);
  EXPECT_FALSE(pair.receiver.busy());
  pair.way.clear();
  pair.carry_out(std::move(failed));
  pair.deliver_all();
  ASSERT_EQ(pair.results.size(), 1u);
  EXPECT_FALSE(pair.results[0].installed);
  pair.sent_bytes = 0;
  pair.want();
  pair.deliver_all();
  EXPECT_EQ(pair.completed, at);
  EXPECT_EQ(pair.sent_bytes, 1300u);
}

TEST(snapshot_core, a_damaged_file_fails_the_transfer_unless_the_receiver_can_merge_it) {
  for (const bool can_merge : {false, true}) {
    transfer_pair pair{two_files, small_sender, small_receiver};
    pair.receiver.accept_damage(can_merge);
    pair.want();
    pair.source.begin()->second[0] ^= 1;
    pair.deliver_all();
    EXPECT_EQ(pair.completed == at, can_merge);
    ASSERT_EQ(pair.results.size(), 1u);
    EXPECT_EQ(pair.results[0].installed, can_merge);
  }
}

TEST(source_picker, moves_on_after_a_failure_or_silence_and_backs_off_after_damage) {
  const std::vector<member_id> sources{leader, {3}};
  source_picker picker;
  for (int second = 0; second < 10; ++second)
    EXPECT_EQ(picker.next(sources), leader);
  EXPECT_EQ(picker.next(sources), member_id{3});
  picker.on_failure(errc::data_damaged);
  EXPECT_EQ(picker.next(sources), leader);
  picker.on_failure(errc::data_damaged);
  EXPECT_EQ(picker.next(sources), std::nullopt);
  EXPECT_EQ(picker.next(sources), member_id{3});
  EXPECT_EQ(picker.next({}), std::nullopt);
}

TEST(snapshot_core, an_older_state_does_not_end_the_transfer_of_a_newer_one) {
  transfer_pair pair{two_files};
  pair.want();
  pair.deliver(0);
  receiver_output out;
  pair.receiver.on(snapshot_offer{{3}, 9, {{3}, {50}}, {file_of("c", "c")}}, {5}, out);
  EXPECT_FALSE(out.begin);
  ASSERT_TRUE(out.end);
  EXPECT_EQ(out.end->first, member_id{3});
  pair.deliver_all();
  EXPECT_EQ(pair.completed, at);
}

TEST(snapshot_core, names_that_lead_elsewhere_are_refused) {
  for (std::string name : {"", "../a", "a/b", ".", "..", ".hidden"}) {
    receiver_core receiver{follower};
    receiver_output out;
    receiver.on(snapshot_offer{leader, 1, at, {file_of(name, "x")}}, {5}, out);
    EXPECT_FALSE(out.begin) << name;
    EXPECT_TRUE(out.end) << name;
  }
  receiver_core receiver{follower};
  receiver_output out;
  receiver.on(snapshot_offer{leader, 1, at, {file_of("a", "x"), file_of("a", "y")}}, {5}, out);
  EXPECT_FALSE(out.begin) << "twice the same name";
}

TEST(snapshot_core, a_file_that_is_wrong_on_disk_is_asked_for_again) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.spoil_next_file = true;
  pair.want();
  pair.deliver_all();
  EXPECT_EQ(pair.completed, at);
  EXPECT_EQ(pair.target, two_files);
  EXPECT_GT(pair.sent_bytes, 1300u);
}

TEST(snapshot_core, a_file_that_stays_wrong_ends_the_transfer) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  while (!pair.way.empty()) {
    pair.spoil_next_file = true;
    pair.deliver(0);
  }
  EXPECT_FALSE(pair.completed);
  ASSERT_EQ(pair.results.size(), 1u);
  EXPECT_FALSE(pair.results[0].installed);
}

TEST(snapshot_core, what_is_on_disk_already_is_not_sent_again) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  while (pair.checked.empty())
    pair.deliver(0);
  // The link breaks for good; the sender gives up and makes a new checkpoint later.
  pair.way.clear();
  for (int i = 0; i < 1300; ++i) {
    pair.tick();
    pair.way.clear();
  }
  ASSERT_EQ(pair.results.size(), 1u);
  EXPECT_FALSE(pair.results[0].installed);
  EXPECT_FALSE(pair.receiver.busy());
  pair.source["b"] = std::string(300, 'c');
  pair.sent_bytes = 0;
  pair.want();
  pair.deliver_all();
  EXPECT_EQ(pair.completed, at);
  EXPECT_EQ(pair.target, pair.source);
  EXPECT_EQ(pair.sent_bytes, 300u) << "\"a\" was there";
}

TEST(snapshot_core, a_failed_checkpoint_is_a_failed_snapshot) {
  sender_core sender{leader, 1};
  sender_output out;
  sender.on(snapshot_wanted{follower, {5}}, out);
  EXPECT_TRUE(out.prepare);
  sender_output next;
  sender.on_prepared(std::nullopt, next);
  ASSERT_EQ(next.results.size(), 1u);
  EXPECT_FALSE(next.results[0].installed);
}

TEST(snapshot_core, a_checkpoint_that_is_too_old_for_one_is_a_failed_snapshot_for_that_one) {
  sender_core sender{leader, 1};
  sender_output out;
  sender.on(snapshot_wanted{follower, {200}}, out);
  sender.on(snapshot_wanted{{3}, {201}}, out);
  sender_output next;
  sender.on_prepared(checkpoint{{{3}, {200}}, {file_of("a", "x")}}, next);
  ASSERT_EQ(next.offers.size(), 1u);
  EXPECT_EQ(next.offers[0].first, follower);
  ASSERT_EQ(next.results.size(), 1u);
  EXPECT_EQ(next.results[0].to, member_id{3});
  EXPECT_FALSE(next.results[0].installed);
  EXPECT_FALSE(next.prepare) << "the next may be no newer";
}

TEST(snapshot_core, who_lags_behind_later_gets_the_same_checkpoint_if_it_reaches_far_enough) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  sender_output out;
  pair.sender.on(snapshot_wanted{{3}, at.index}, out);
  EXPECT_FALSE(out.prepare);
  ASSERT_EQ(out.offers.size(), 1u);
  EXPECT_EQ(out.offers[0].first, member_id{3});
}

TEST(snapshot_core, a_checkpoint_that_the_log_does_not_reach_back_to_is_replaced_for_all) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  pair.deliver(0);
  sender_output out;
  pair.sender.on(snapshot_wanted{{3}, at.index + 1}, out);
  EXPECT_TRUE(out.discard);
  EXPECT_TRUE(out.prepare);
  EXPECT_TRUE(out.results.empty()) << "nobody has failed";
  sender_output next;
  pair.sender.on_prepared(checkpoint{{{3}, {200}}, {file_of("a", "x")}}, next);
  ASSERT_EQ(next.offers.size(), 2u);
  EXPECT_EQ(next.offers[0].first, follower);
  EXPECT_EQ(next.offers[0].second.at.index, log_index{200});
  EXPECT_EQ(next.offers[1].first, member_id{3});
}

TEST(snapshot_core, the_rate_follows_the_latency_of_writes_within_its_bounds) {
  sender_core sender{{1}, 1, {.bytes_per_tick = 1000, .max_bytes_per_tick = 25'000}};
  const auto rate_after = [&](int ticks, bool writes_are_slow) {
    for (sender_output out; ticks > 0; --ticks)
      sender.on_tick(out, writes_are_slow);
    return sender.bytes_per_tick();
  };
  EXPECT_EQ(rate_after(300, false), 25'000U);
  EXPECT_LT(rate_after(11, true), 12'500U);
  EXPECT_EQ(rate_after(100, true), 1000U);
}

TEST(snapshot_core, a_receiver_that_has_asked_gets_time_to_start_anew) {
  transfer_pair pair{{{"file", "content"}}, {.patience_ticks = 5, .restart_ticks = 50}};
  auto silent_ticks = [&] {
    for (int ticks = 1;; ++ticks) {
      sender_output out;
      pair.sender.on_tick(out);
      if (!out.results.empty())
        return ticks;
    }
  };
  pair.want();
  EXPECT_EQ(silent_ticks(), 6);
  pair.way.clear();
  pair.want();
  pair.deliver_all();
  pair.results.clear();
  pair.want();
  pair.deliver(0);
  ASSERT_FALSE(pair.way.empty());
  pair.deliver(0);
  EXPECT_EQ(silent_ticks(), 51);
}

TEST(snapshot_core, requests_for_what_is_not_there_are_ignored) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  auto reads = [&](snapshot_request request) {
    sender_output out;
    pair.sender.on(request, out);
    return out.to_read.size();
  };
  EXPECT_EQ(reads({follower, 1, 0, 0, 100}), 1u);
  EXPECT_EQ(reads({follower, 1, 2, 0, 100}), 0u);
  EXPECT_EQ(reads({follower, 1, 0, 901, 100}), 0u);
  EXPECT_EQ(reads({follower, 1, 0, UINT64_MAX, 100}), 0u);
  EXPECT_EQ(reads({follower, 1, 0, 0, 101}), 0u);
  EXPECT_EQ(reads({follower, 1, 0, 0, 0}), 0u);
  EXPECT_EQ(reads({follower, 2, 0, 0, 100}), 0u);
  EXPECT_EQ(reads({{3}, 1, 0, 0, 100}), 0u);
}

TEST(snapshot_core, nothing_goes_on_when_the_sender_leads_no_more) {
  transfer_pair pair{two_files, small_sender, small_receiver};
  pair.want();
  sender_output out;
  pair.sender.stop(out);
  EXPECT_TRUE(out.discard);
  pair.deliver_all();
  EXPECT_EQ(pair.sent_bytes, 0u);
}

/// Whatever is lost, doubled, late or damaged on the way: in the end the state is there, and equal.
TEST(snapshot_core, arrives_over_any_network) {
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    std::mt19937_64 random{seed};
    sender_limits sending{.chunk_bytes = 1 + static_cast<std::uint32_t>(random() % 900),
                          .bytes_per_tick = 1 + random() % 4000,
                          .offer_ticks = 3,
                          .patience_ticks = 100'000};
    receiver_limits receiving{.chunk_bytes =
                                1 + static_cast<std::uint32_t>(random() % sending.chunk_bytes),
                              .chunks_in_flight = 1 + random() % 6,
                              .retry_ticks = 3,
                              .patience_ticks = 100'000};
    transfer_pair pair{some_content(random), sending, receiving};
    pair.want();
    for (int step = 0; pair.results.empty() && step < 300'000; ++step) {
      if (pair.way.empty() || random() % 8 == 0) {
        pair.tick();
        continue;
      }
      const auto position = random() % pair.way.size();
      switch (random() % 10) {
      case 0:
        pair.way.erase(pair.way.begin() + static_cast<std::ptrdiff_t>(position));
        break;
      case 1:
        pair.deliver(transfer_pair::message{pair.way[position]});
        break;
      case 2:
        if (auto* chunk = std::get_if<snapshot_chunk>(&pair.way[position])) {
          std::string bytes{chunk->content.view()};
          bytes[random() % bytes.size()] ^= 4;
          chunk->content = blob{std::move(bytes)};
        }
        break;
      default:
        pair.deliver(position);
      }
    }
    ASSERT_EQ(pair.results.size(), 1u) << seed;
    ASSERT_TRUE(pair.results[0].installed) << seed;
    ASSERT_EQ(pair.completed, at) << seed;
    ASSERT_EQ(pair.target, pair.source) << seed;
  }
}

} // namespace
} // namespace troupe::snapshot
