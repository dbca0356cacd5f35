// What a leader does over time, while its followers and its own disk behave in different ways.
#include "actors/raft/core/config_change.hpp"
#include "test/actors/raft/following.hpp"
#include "test/actors/raft/leading.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::raft::duty_tests {

using namespace std::chrono_literals;
using what = configuration_step::what;

/// A leader in term 2. Its disk, its store and its followers respond at each tick.
struct driven_leader {
  struct peer {
    bool is_up = true;
    log_index match{1'000'000};
    log_index applied{1'000'000};
    /// Reports that it waits for its log, instead of responding to appends.
    bool waits_for_log = false;
    /// Passes link probes on.
    bool relays = true;
    std::chrono::nanoseconds busy_per_tick{0};
  };

  explicit driven_leader(const configuration& members = members_of({us, second, third}),
                         core_config config = {})
      : core{replica{
          with_id(config), {.hard = {.term = {2}, .voted_for = us}, .membership = members}, 1}} {
    for (const auto& [id, member] : members.members)
      peers[id];
    take(core.start());
    run(3);
    messages.clear();
  }

  static core_config with_id(core_config config) {
    config.id = us;
    return config;
  }

  void take(output step) {
    std::ranges::move(step.to_send_now, std::back_inserter(messages));
    if (step.next_role)
      reason = step.next_role->reason;
    for (const auto& each : step.transfers)
      transfers.push_back(each.error);
  }

  void respond(member_id id, const peer& follower) {
    const auto match = std::min(follower.match, core.state().log().last().index);
    if (follower.waits_for_log)
      return take(core.on(lag_report_v1{id, us, 1000, 5000}));
    take(core.on(append_reply{{2}, id, true, match}));
    const auto busy = static_cast<std::uint64_t>(follower.busy_per_tick.count() * now);
    take(core.on(apply_progress_v1{id, false, std::min(match, follower.applied), {}, busy}));
    for (const auto& probe : taken<link_probe_v1>(id))
      if (follower.relays)
        take(core.on(link_probe_v1{id, probe.route, 3}));
  }

  /// Returns whether it still leads.
  bool run(int ticks) {
    const auto& state = core.state();
    for (; ticks > 0 && reason.empty(); --ticks) {
      if (writes)
        take(core.on(propose{{{.counter = 1}}}));
      if (++now % fsync_ticks == 0)
        take(core.on(persisted{state.batch(), state.log().last()}));
      for (const auto& [id, follower] : peers)
        if (id != us && follower.is_up)
          respond(id, follower);
      take(core.on(applied{.upto = {{2}, std::min(state.delivered_index(), peers[us].applied)},
                           .busy = peers[us].busy_per_tick * now}));
      take(core.on(store_sample{}));
      take(core.on(tick{}));
    }
    return reason.empty();
  }

  /// Removes and returns the messages of one type that were sent to a member.
  template <class Message>
  std::vector<Message> taken(member_id to) {
    std::vector<Message> found;
    std::erase_if(messages, [&](const envelope& each) {
      const auto* message = each.to == to ? std::get_if<Message>(&each.message) : nullptr;
      if (message != nullptr)
        found.push_back(*message);
      return message != nullptr;
    });
    return found;
  }

  bool asked_to_lead(member_id id) {
    return !taken<timeout_now>(id).empty();
  }

  output change(configuration_step step, std::uint64_t counter = 50) {
    const configuration_change wanted{{std::move(step)}};
    return core.on(propose{{{counter, entry_kind::configuration, encode(wanted)}}});
  }

  leader_core core;
  /// The entry of `us` describes the leader's own store.
  std::map<member_id, peer> peers;
  std::int64_t fsync_ticks = 1;
  bool writes = false;
  std::int64_t now = 0;
  std::vector<envelope> messages;
  std::vector<errc> transfers;
  std::string_view reason;
};

TEST(leader_duties, sends_one_heartbeat_per_interval) {
  driven_leader leader{members_of({us, second, third}), {.heartbeat_ticks = 3}};
  leader.run(30);
  EXPECT_EQ(leader.taken<append>(second).size(), 10U);
}

TEST(leader_duties, says_why_it_follows_a_higher_term) {
  for (const bool transfers : {false, true}) {
    driven_leader leader;
    if (transfers)
      leader.core.on(transfer_leadership{1, second});
    leader.take(leader.core.on(append_of(3, {}, {})));
    EXPECT_THAT(leader.reason, testing::HasSubstr(transfers ? "transferred" : "higher term"));
  }
}

TEST(leader_duties, stays_with_fsyncs_that_each_take_less_than_two_timeouts) {
  driven_leader leader;
  leader.writes = true;
  leader.fsync_ticks = 15;
  EXPECT_TRUE(leader.run(100));
}

TEST(leader_duties, stays_without_responses_only_if_a_quorum_waits_for_its_logs) {
  for (const bool is_up : {false, true})
    for (const bool waits : {false, true}) {
      driven_leader leader{members_of({us, second, third, fourth})};
      leader.peers[second].waits_for_log = true;
      leader.peers[third] = {.is_up = is_up, .waits_for_log = waits};
      leader.peers[fourth].is_up = false;
      EXPECT_EQ(leader.run(30), is_up);
    }
}

TEST(leader_duties, stays_with_a_hung_log_only_if_the_others_have_no_quorum_of_working_logs) {
  for (const int waiting : {1, 2}) {
    driven_leader leader{members_of({us, second, third, fourth, fifth})};
    leader.writes = true;
    leader.fsync_ticks = 1000;
    leader.peers[second].waits_for_log = true;
    leader.peers[third].waits_for_log = waiting == 2;
    EXPECT_EQ(leader.run(30), waiting == 2);
  }
}

TEST(leader_duties, hands_over_if_its_store_is_much_slower_for_two_periods) {
  driven_leader leader;
  leader.writes = true;
  leader.peers[us].busy_per_tick = 90ms;
  leader.peers[second].busy_per_tick = leader.peers[third].busy_per_tick = 10ms;
  const auto run_behind = [&](int ticks) {
    for (; ticks > 0; --ticks, leader.run(1))
      leader.peers[us].applied = {static_cast<std::uint64_t>(std::max<long>(leader.now - 6, 1))};
    return leader.asked_to_lead(second);
  };
  EXPECT_FALSE(run_behind(24));
  EXPECT_TRUE(run_behind(6));
}

TEST(leader_duties, asks_for_the_next_report_at_once_while_a_followers_window_is_half_full) {
  driven_leader leader{members_of({us, second, third}), {.election_timeout_ticks = 100}};
  const auto requests = [&](std::uint64_t applied) {
    const auto step = leader.core.on(apply_progress_v1{.from = second, .applied = {applied}});
    return sent<apply_progress_v1>(step, second, false).size();
  };
  leader.peers[second].applied = {1};
  for (const std::size_t bytes : {10, 10, 60'000})
    leader.take(
      leader.core.on(propose{{{.counter = 1, .payload = blob{std::string(bytes, 'v')}}}}));
  leader.run(1);
  EXPECT_EQ(requests(2), 1U);
  EXPECT_EQ(requests(4), 0U);
}

TEST(leader_duties, lone_voter_keeps_the_pace_of_a_coming_voter_only_while_that_advances) {
  for (const bool awaits_vote : {true, false}) {
    auto members = members_of({us}, {second});
    members.members[second].awaits_vote = awaits_vote;
    leader_core core{replica{{.id = us}, {.hard = {{2}, us}, .membership = members}, 1}};
    core.start();
    const auto admits_after = [&](int ticks) {
      for (; ticks > 0; --ticks, core.on(tick{}))
        core.on(append_reply{{2}, second, true, {0}});
      const auto last = core.state().log().last();
      core.on(persisted{core.state().batch(), last});
      core.on(applied{.upto = last});
      core.on(propose{{{.counter = 1, .payload = blob{std::string(1 << 20, 'v')}}}});
      return core.state().log().last() != last;
    };
    EXPECT_TRUE(admits_after(0));
    EXPECT_EQ(admits_after(1), !awaits_vote);
    admits_after(5);
    EXPECT_GE(core.state().log().last(), at(2, 3));
  }
}

TEST(leader_duties, sends_every_change_of_the_configuration_at_once) {
  driven_leader leader{ranked(3, 2, 1), {.heartbeat_ticks = 9}};
  EXPECT_EQ(entries_sent(leader.change({what::add_coming_voter, fourth, {"u"}}), second), 1U);
  leader.run(2);
  leader.core.on(append_reply{{2}, fourth, true, {2}});
  leader.core.on(apply_progress_v1{.from = fourth, .applied = {2}});
  const auto promotion = leader.core.on(tick{});
  EXPECT_TRUE(leader.core.state().membership().what.is_voter(fourth));
  EXPECT_EQ(entries_sent(promotion, second), 1U);
  EXPECT_EQ(entries_sent(leader.core.on(transfer_leadership{1, third}), second), 1U) << "the pin";
}

TEST(leader_duties, promotes_no_voter_while_another_change_is_under_way) {
  driven_leader leader;
  leader.peers[us].applied = {1};
  leader.change({what::add_coming_voter, fourth, {"u"}});
  leader.peers[fourth];
  leader.run(10);
  EXPECT_FALSE(leader.core.state().membership().what.is_voter(fourth));
  leader.peers[us].applied = {1000};
  leader.run(2);
  EXPECT_TRUE(leader.core.state().membership().what.is_voter(fourth));
}

TEST(leader_duties, sends_a_waiting_change_as_soon_as_the_one_before_is_applied) {
  driven_leader leader;
  leader.peers[us].applied = {1};
  for (const auto* url : {"a", "b"})
    leader.change({what::update_urls, third, {url}});
  leader.run(2);
  EXPECT_EQ(entries_sent(leader.core.on(applied{.upto = at(2, 2)}), second), 1U);
}

TEST(leader_duties, each_heartbeat_asks_for_a_new_promise) {
  leading leader{{.term = 1, .limits = {.promised = 900ms}}};
  leader.core.at(time_point{});
  const auto round = [&] {
    return sent<append>(leader.core.on(tick{}), second, false).at(0).read_round;
  };
  const auto first = round();
  EXPECT_GT(round(), first);
}

TEST(leader_duties, gives_a_new_voter_an_election_timeout_to_respond) {
  driven_leader leader{members_of({us})};
  leader.run(50);
  leader.change({what::add_voter, second, {"u"}});
  EXPECT_TRUE(leader.run(9));
  EXPECT_FALSE(leader.run(1));
}

TEST(leader_duties, begins_a_waiting_change_when_a_transfer_has_expired) {
  driven_leader leader;
  leader.peers[us].applied = {1};
  for (const auto* url : {"a", "b"})
    leader.change({what::update_urls, third, {url}});
  leader.run(1);
  leader.core.on(transfer_leadership{1, second});
  leader.core.on(applied{.upto = at(2, 2)});
  for (int ticks = 0; ticks < 10; ++ticks, leader.core.on(tick{}))
    leader.core.on(append_reply{{2}, second, true, {2}});
  EXPECT_EQ(leader.core.state().log().last(), at(2, 3));
}

TEST(leader_duties, reports_a_change_that_it_rejects) {
  const auto step = driven_leader{}.change({what::remove, fifth});
  EXPECT_EQ(step.rejected_changes.at(0).step.id, fifth);
  EXPECT_EQ(step.rejected_changes.at(0).reason, errc::member_not_found);
}

TEST(leader_duties, repeated_announcements_of_a_priority_fill_neither_the_queue_nor_the_log) {
  driven_leader leader;
  for (int i = 0; i < 40; ++i)
    ASSERT_EQ(refused(leader.change({what::announce_priority, second, {}, {}, 7}, 0)), errc::none);
  leader.run(5);
  EXPECT_EQ(leader.core.state().log().last(), at(2, 2));
}

TEST(leader_duties, informs_a_silent_member_of_its_removal_for_two_timeouts) {
  driven_leader leader;
  leader.peers[third].is_up = false;
  leader.change({what::remove, third});
  leader.run(10);
  leader.change({what::update_urls, second, {"u"}});
  leader.run(9);
  EXPECT_TRUE(leader.core.followers().contains(third));
  leader.run(1);
  EXPECT_FALSE(leader.core.followers().contains(third));
}

TEST(leader_duties, drops_the_outgoing_voters_after_the_joint_configuration) {
  auto joint = joint_of({us, second, fourth}, {us, second, third});
  driven_leader leader{joint};
  leader.run(25);
  EXPECT_FALSE(leader.core.followers().contains(third));
}

TEST(leader_duties, transfers_by_priority_only_to_a_member_that_reaches_the_other_voters) {
  driven_leader leader{ranked(1, 2, 1), {.transfer_wait_ticks = 5}};
  leader.peers[second].relays = false;
  leader.run(30);
  EXPECT_FALSE(leader.asked_to_lead(second));
  EXPECT_EQ(leader.taken<link_probe_v1>(second).at(0).route,
            (std::vector{second, third, second, us}));
  leader.peers[second].relays = true;
  leader.run(3);
  EXPECT_TRUE(leader.asked_to_lead(second));
}

TEST(leader_duties, transfers_by_priority_without_a_probe_of_a_voter_that_is_down) {
  driven_leader leader{ranked(1, 2, 1), {.transfer_wait_ticks = 5}};
  leader.peers[second].relays = leader.peers[third].is_up = false;
  leader.run(15);
  EXPECT_TRUE(leader.asked_to_lead(second));
}

TEST(leader_duties, prefers_a_successor_of_higher_priority_once_that_has_been_steady) {
  for (const int ticks : {0, 10}) {
    driven_leader leader{ranked(9, 1, 2), {.transfer_wait_ticks = 10}};
    leader.run(ticks);
    leader.take(leader.core.on(transfer_leadership{}));
    EXPECT_TRUE(leader.asked_to_lead(ticks == 0 ? second : third));
  }
}

TEST(leader_duties, refuses_a_transfer_to_a_degraded_member_only_if_its_store_hangs) {
  for (const bool hangs : {false, true}) {
    driven_leader leader;
    leader.writes = true;
    leader.peers[second].applied = {hangs ? 1U : 1000U};
    leader.run(15);
    leader.core.on(lag_report_v1{.from = second, .healthy = false});
    leader.take(leader.core.on(transfer_leadership{1, second}));
    EXPECT_EQ(leader.transfers, std::vector(hangs ? 1 : 0, errc::unhealthy));
  }
}

TEST(leader_duties, pins_no_target_of_a_refused_transfer) {
  driven_leader leader{ranked(3, 2, 1)};
  EXPECT_TRUE(leader.core.on(transfer_leadership{1, fifth}).to_append.empty());
  EXPECT_EQ(leader.core.on(transfer_leadership{2, us}).to_append.size(), 1U);
  leader.core.on(transfer_leadership{3, second});
  EXPECT_TRUE(leader.core.on(transfer_leadership{4, us}).to_append.empty());
}

TEST(leader_duties, allows_a_transfer_more_time_when_fsyncs_are_slow) {
  driven_leader leader;
  leader.writes = true;
  leader.fsync_ticks = 5;
  leader.run(10);
  leader.writes = false;
  leader.take(leader.core.on(transfer_leadership{1, second}));
  leader.run(15);
  EXPECT_TRUE(leader.transfers.empty());
  leader.run(15);
  EXPECT_EQ(leader.transfers, std::vector{errc::timeout});
}

TEST(leader_duties, tries_one_transfer_before_it_stops) {
  driven_leader leader;
  leader.take(leader.core.on(begin_stop{}));
  leader.run(50);
  EXPECT_EQ(leader.transfers, std::vector{errc::timeout});
}

TEST(leader_duties, takes_another_successor_when_the_first_stops_and_until_that_reconnects) {
  driven_leader leader;
  leader.take(leader.core.on(transfer_leadership{}));
  ASSERT_TRUE(leader.asked_to_lead(second));
  leader.take(leader.core.on(stop_notice_v1{second, true}));
  EXPECT_TRUE(leader.asked_to_lead(third));
  leader.take(leader.core.on(link_found{second}));
  leader.take(leader.core.on(link_lost{third}));
  EXPECT_TRUE(leader.asked_to_lead(second));
}

TEST(changes, a_new_priority_ends_an_operators_pin) {
  auto members = ranked(1, 2, 3);
  members.pinned_leader = us;
  members.pinned_term = {2};
  const auto next = judge_change(members, {{{what::set_priority, third, {}, {}, 4}}}, {});
  EXPECT_EQ(std::get<configuration>(next), ranked(1, 2, 4));
}

TEST(changes, only_a_single_voter_may_replace_a_coming_voter_that_never_started) {
  const configuration_change replacement{{{what::remove, fourth}, {what::add_coming_voter, fifth}}};
  for (const auto& voters : {std::set{us}, std::set{us, second}}) {
    auto members = members_of(voters, {fourth});
    members.members[fourth].awaits_vote = true;
    const auto next = judge_change(members, replacement, {.health = {{us, {true, true}}}});
    EXPECT_EQ(std::holds_alternative<configuration>(next), voters.size() == 1);
  }
}

} // namespace troupe::raft::duty_tests
