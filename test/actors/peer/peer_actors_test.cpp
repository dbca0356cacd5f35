/// Manager and session, message by message.

#include "actors/diagnostics/metrics/family_writer.hpp"
#include "actors/diagnostics/metrics/peer_families.hpp"
#include "actors/peer/peer_manager.hpp"
#include "actors/peer/peer_session.hpp"
#include "messages/feature_level.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/recorder.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <gtest/gtest.h>

namespace troupe::peer {
namespace {

using namespace std::chrono_literals;

class hand_clock : public clock {
public:
  time_point now() const override {
    return at;
  }

  std::int64_t unix_seconds() const override {
    return 0;
  }

  time_point at{1h};
};

using listener_stand_in = test::recorder<raft::peer_table, link_lost, link_found>;
using member_recorder = test::recorder_of<any_peer_message>;
using link_stand_in =
  test::recorder_of<any_peer_message, link_found, tick, hello_v1, hello_refused_v1, pong_v1,
                    features_v1, end_peers, status_request_v1, status_report_v1, status_details_v1>;
using remote_link = test::recorder<hello_v1, hello_refused_v1, pong_v1, features_v1>;

class peer_actors : public test::actor_fixture {
protected:
  peer_actors() {
    auto host = std::make_shared<manager_host>();
    host->own = {.cluster = {7}, .member = {1}, .boot = {3}, .incarnation = 33};
    host->listener = listener.actor;
    host->counters = counters;
    host->start_link = [this](const peer_manager_actor&, member_id peer, hello_v1 hello,
                              const std::vector<std::string>& urls) -> peer_link_actor {
      EXPECT_EQ(hello.receiver, peer);
      if (urls.front() == "unusable")
        return {};
      links.push_back(std::make_unique<link_stand_in>(system));
      own(links.back()->actor);
      return links.back()->actor;
    };
    own(listener.actor);
    own(member.actor);
    start_again = [this, host](std::map<member_id, configured_member> introduced) {
      host->introduced = std::move(introduced);
      manager = own(system.spawn(manager_behavior, std::shared_ptr<const manager_host>{host}));
      send(manager, tick{});
      run();
    };
    manager = own(system.spawn(manager_behavior, std::shared_ptr<const manager_host>{host}));
  }

  ~peer_actors() override {
    // What was recorded holds actors.
    listener.all<raft::peer_table>().clear();
  }

  void configure(const std::map<member_id, std::string>& urls, std::set<member_id> removed = {},
                 bool committed = true) {
    configuration_changed changed;
    for (const auto& [id, url] : urls)
      changed.now.members[id].peer_urls = {url};
    changed.now.removed = std::move(removed);
    changed.committed = committed;
    send(manager, changed);
    run();
  }

  /// The newest table that the member got; empty if there is none.
  std::optional<std::map<member_id, raft::peer_handle>> table() {
    auto& tables = listener.all<raft::peer_table>();
    if (tables.empty())
      return std::nullopt;
    auto result = tables.back().peers;
    tables.clear();
    return result;
  }

  /// A connection that was accepted.
  peer_session_actor accept() {
    auto host = std::make_shared<session_host>();
    host->network = {.time = time,
                     .counters = counters,
                     .listener = listener.actor,
                     .manager = manager,
                     .max_message_bytes = 1000,
                     .refused = [this](member_id peer, hello_refusal reason, bool) {
                       refusals.emplace_back(peer, reason);
                     }};
    host->member = member.actor;
    host->wire = std::make_shared<wire>(-1, 1000);
    host->seat = room->enter("a");
    wires.push_back(host->wire);
    auto result = own(system.spawn(session_behavior, host));
    run();
    return result;
  }

  template <class Message>
  void say(const remote_link& from, const peer_session_actor& to, Message what) {
    caf::send_as(from.actor, to, std::move(what));
    run();
  }

  /// A link announces its features before its hello.
  void say(const remote_link& from, const peer_session_actor& to, hello_v1 hello,
           features_v1 features = {minimum_feature_level, {}}) {
    say(from, to, features);
    say<hello_v1>(from, to, hello);
  }

  void pass(const peer_session_actor& session, std::chrono::milliseconds time_passed) {
    // A late tick would count as a pause of this process.
    for (; time_passed > 0ms; --time_passed) {
      time->at += 1ms;
      if (time_passed == 1ms || time->at.time_since_epoch() % 50ms == 0ms) {
        send(session, tick{});
        run();
      }
    }
  }

  static hello_v1 hello_of(std::uint64_t id, std::uint64_t boot = 1) {
    return {.cluster = {7}, .member = {id}, .boot = {boot}, .incarnation = boot, .receiver = {1}};
  }

  static append append_of(std::uint64_t leader) {
    return {.term = {1}, .leader = {leader}};
  }

  std::shared_ptr<hand_clock> time = std::make_shared<hand_clock>();
  std::shared_ptr<peer_counters> counters = std::make_shared<peer_counters>();
  std::shared_ptr<waiting_room> room = std::make_shared<waiting_room>(waiting_room::limits{});
  listener_stand_in listener{system};
  member_recorder member{system};
  std::vector<std::unique_ptr<link_stand_in>> links;
  std::vector<std::shared_ptr<wire>> wires;
  std::vector<std::pair<member_id, hello_refusal>> refusals;
  peer_manager_actor manager;
  /// Another manager takes the place of the one there is.
  std::function<void(std::map<member_id, configured_member>)> start_again;
};

TEST_F(peer_actors, there_is_a_link_to_each_other_member_and_the_member_knows) {
  configure({{{1}, "a"}, {{2}, "b"}, {{3}, "c"}});
  auto first = table();
  ASSERT_TRUE(first);
  EXPECT_EQ(first->size(), 2u);
  EXPECT_FALSE(first->contains({1}));
  configure({{{1}, "a"}, {{2}, "b"}, {{3}, "c"}});
  EXPECT_FALSE(table()) << "nothing has changed";
  configure({{{1}, "a"}, {{3}, "c"}});
  EXPECT_EQ(links[0]->all<end_peers>().size(), 1u);
  EXPECT_EQ(table()->size(), 1u);
}

TEST_F(peer_actors, who_joins_reaches_those_it_was_told_of_until_it_is_known_to_be_a_member) {
  start_again({{{2}, {.peer_urls = {"b"}}}, {{3}, {.peer_urls = {"c"}}}});
  EXPECT_EQ(table()->size(), 2u);
  configure({{{4}, "d"}, {{5}, "e"}});
  EXPECT_FALSE(table()) << "the log begins long before, with members that were removed since";
  configure({{{1}, "a"}, {{2}, "b"}}, {}, false);
  EXPECT_EQ(links.size(), 2u);
  EXPECT_TRUE(links[1]->all<end_peers>().empty()) << "this one may be undone";
  configure({{{1}, "a"}, {{2}, "b"}});
  EXPECT_EQ(table()->size(), 1u);
}

TEST_F(peer_actors, whoever_asks_before_a_hello_is_told_who_the_members_are) {
  auto session = accept();
  test::recorder<description_v1> stranger{system};
  own(stranger.actor);
  members_applied news;
  news.now.members[{1}].peer_urls = {"a"};
  news.published[{1}] = {"n1", {"http://c"}};
  send(manager, news);
  run();
  caf::send_as(stranger.actor, session, describe_v1{});
  run();
  ASSERT_EQ(stranger.all<description_v1>().size(), 1u);
  const auto& said = stranger.all<description_v1>().front();
  EXPECT_EQ(said.cluster, cluster_id{7});
  EXPECT_EQ(said.member, member_id{1});
  EXPECT_EQ(decode_configuration(said.configuration), news.now);
  EXPECT_EQ(said.started, (std::vector<started_member>{{{1}, "n1"}}));
}

TEST_F(peer_actors, another_url_means_another_link_once_the_one_there_is_has_ended) {
  configure({{{2}, "b"}});
  const auto before = table();
  configure({{{2}, "d"}});
  configure({{{2}, "d"}});
  EXPECT_FALSE(table()) << "it may still be where it was";
  ASSERT_EQ(links[0]->all<end_peers>().size(), 1u);
  EXPECT_TRUE(links[0]->all<end_peers>().front().when_lost);
  caf::anon_send(caf::actor_cast<caf::actor>(manager),
                 caf::down_msg{links[0]->actor.address(), {}});
  run();
  const auto after = table();
  ASSERT_TRUE(before && after);
  EXPECT_NE(before->at({2}), after->at({2}));
}

TEST_F(peer_actors, members_on_their_way_out_are_reached_until_they_are_out) {
  configuration_changed joint;
  joint.now.members[{2}].peer_urls = {"b"};
  joint.now.outgoing[{3}].peer_urls = {"c"};
  send(manager, joint);
  run();
  EXPECT_EQ(table()->size(), 2u);
}

// The leader, perhaps: a configuration that is not committed may leave it out, and be undone by it.
TEST_F(peer_actors, whoever_has_said_hello_can_be_answered_without_a_link) {
  link_stand_in leader{system};
  own(leader.actor);
  configure({{{1}, "a"}, {{2}, "b"}});
  auto session = accept();
  caf::send_as(leader.actor, session, features_v1{minimum_feature_level, {}});
  caf::send_as(leader.actor, session, hello_of(2));
  run();
  configure({{{1}, "a"}}, {{2}}, false);
  auto ways = table();
  ASSERT_TRUE(ways && ways->contains({2}));
  send(ways->at({2}), append_reply{.term = {4}, .follower = {1}});
  run();
  ASSERT_EQ(leader.all<append_reply>().size(), 1u);
  EXPECT_EQ(leader.all<append_reply>().front().term, term_t{4});
  configure({{{1}, "a"}}, {{2}});
  EXPECT_FALSE(table()) << "it has yet to learn the outcome of its proposals";
  sched.advance_time(1s);
  run();
  ways = table();
  ASSERT_TRUE(ways);
  EXPECT_FALSE(ways->contains({2})) << "removed for good";
}

TEST_F(peer_actors, a_member_without_a_usable_url_is_not_in_the_table) {
  configure({{{2}, "unusable"}, {{3}, "c"}});
  EXPECT_EQ(table()->size(), 1u);
}

TEST_F(peer_actors, nothing_counts_before_the_hello_and_everything_after_it) {
  remote_link remote{system};
  own(remote.actor);
  auto session = accept();
  say(remote, session, append_of(2));
  say(remote, session, ping_v1{1});
  EXPECT_TRUE(member.all<append>().empty());
  EXPECT_TRUE(remote.all<pong_v1>().empty());
  EXPECT_EQ(room->taken(), 1u);
  say(remote, session, hello_of(2));
  ASSERT_EQ(remote.all<hello_v1>().size(), 1u);
  EXPECT_EQ(remote.all<hello_v1>().front(), (hello_v1{peer_protocol, {7}, {1}, {3}, 33, {2}}));
  EXPECT_EQ(room->taken(), 0u) << "it is known who it is";
  say(remote, session, append_of(2));
  say(remote, session, ping_v1{2});
  EXPECT_EQ(member.all<append>().size(), 1u);
  EXPECT_EQ(remote.take<pong_v1>(), pong_v1{2});
}

TEST_F(peer_actors, only_the_one_who_said_hello_is_heard_and_only_in_its_own_name) {
  remote_link remote{system};
  remote_link other{system};
  own(remote.actor);
  own(other.actor);
  auto session = accept();
  say(remote, session, hello_of(2));
  say(other, session, append_of(2));
  send(session, append_of(2));
  run();
  say(remote, session, append_of(3));
  say(remote, session, request_vote{.term = {1}, .candidate = {1}});
  say(remote, session, append_reply{.term = {1}, .follower = {4}});
  EXPECT_TRUE(member.all<append>().empty() && member.all<request_vote>().empty()
              && member.all<append_reply>().empty());
  EXPECT_EQ(counters->of({2})->received_failures.value(), 3u);
  say(remote, session, forward_refused{});
  EXPECT_EQ(member.all<forward_refused>().size(), 1u) << "these name nobody";
}

TEST_F(peer_actors, a_refused_hello_is_answered_and_the_connection_ends_in_time) {
  remote_link remote{system};
  own(remote.actor);
  auto session = accept();
  auto foreign = hello_of(2);
  foreign.cluster = {8};
  say(remote, session, foreign);
  EXPECT_EQ(remote.take<hello_refused_v1>(), hello_refused_v1{hello_refusal::other_cluster});
  EXPECT_EQ(refusals, (decltype(refusals){{{2}, hello_refusal::other_cluster}}));
  say(remote, session, hello_of(2));
  say(remote, session, append_of(2));
  EXPECT_TRUE(member.all<append>().empty()) << "one hello for each connection";
  pass(session, 1s);
  EXPECT_TRUE(wires.back()->hung_up());
}

TEST_F(peer_actors, another_bootstrap_is_refused_before_its_boot_count_is_looked_at) {
  remote_link ours{system}, theirs{system};
  own(ours.actor);
  own(theirs.actor);
  configure({{{1}, "a"}, {{2}, "b"}});
  send(manager, feature_status{.bootstrap = {5}});
  say(ours, accept(), hello_of(2, 9));
  EXPECT_EQ(ours.take<features_v1>(), (features_v1{supported_feature_level, {5}}));
  EXPECT_TRUE(ours.take<hello_v1>()) << "a peer without an id is accepted";
  const auto session = accept();
  say(theirs, session, hello_of(2, 1), {supported_feature_level, {6}});
  EXPECT_EQ(theirs.take<hello_refused_v1>(), hello_refused_v1{hello_refusal::other_bootstrap});
}

TEST_F(peer_actors, a_session_ends_when_a_later_announcement_shows_another_bootstrap) {
  test::recorder<peer_features> applier{system};
  remote_link remote{system};
  own(applier.actor);
  own(remote.actor);
  configure({{{1}, "a"}, {{2}, "b"}});
  send(manager, follow_peer_features{applier.actor});
  const auto session = accept();
  say(remote, session, hello_of(2));
  EXPECT_TRUE(applier.all<peer_features>().back().by_member.contains({2}));
  send(manager, feature_status{.bootstrap = {5}});
  run();
  EXPECT_EQ(links[0]->all<features_v1>().back().bootstrap, bootstrap_id{5});
  EXPECT_FALSE(wires.back()->hung_up());
  say(remote, session, features_v1{supported_feature_level, {6}});
  EXPECT_TRUE(wires.back()->hung_up());
  EXPECT_TRUE(applier.all<peer_features>().back().by_member.empty());
}

TEST_F(peer_actors, a_release_below_the_floor_is_refused_at_any_level) {
  remote_link remote{system};
  own(remote.actor);
  say(remote, accept(), hello_of(2), {minimum_feature_level - 1, {}});
  EXPECT_EQ(remote.take<hello_refused_v1>(), hello_refused_v1{hello_refusal::older_release});
}

TEST_F(peer_actors, the_previous_release_is_refused_once_the_level_has_risen) {
  remote_link before{system};
  remote_link after{system};
  own(before.actor);
  own(after.actor);
  say(before, accept(), hello_of(2));
  EXPECT_TRUE(before.take<hello_v1>());
  send(manager, feature_status{.level = minimum_feature_level + 1});
  run();
  EXPECT_TRUE(wires.back()->hung_up());
  say(after, accept(), hello_of(2));
  EXPECT_EQ(after.take<hello_refused_v1>(), hello_refused_v1{hello_refusal::older_release});
  EXPECT_EQ(refusals, (decltype(refusals){{{2}, hello_refusal::older_release}}));
}

TEST_F(peer_actors, a_pause_of_this_process_does_not_end_a_session) {
  auto session = accept();
  time->at += 10s;
  pass(session, 1ms);
  EXPECT_FALSE(wires.back()->hung_up());
}

TEST_F(peer_actors, who_says_no_hello_or_nothing_any_more_is_hung_up_on) {
  auto silent = accept();
  pass(silent, 999ms);
  EXPECT_FALSE(wires.back()->hung_up());
  pass(silent, 1ms);
  EXPECT_TRUE(wires.back()->hung_up());
  remote_link remote{system};
  own(remote.actor);
  auto session = accept();
  say(remote, session, hello_of(2));
  for (int i = 0; i < 10; ++i) {
    wires.back()->receive(1);
    pass(session, 2s);
  }
  EXPECT_FALSE(wires.back()->hung_up());
  pass(session, 3s);
  EXPECT_TRUE(wires.back()->hung_up());
}

TEST_F(peer_actors, a_newer_connection_of_a_member_replaces_the_older) {
  remote_link first{system}, second{system};
  own(first.actor);
  own(second.actor);
  configure({{{2}, "b"}});
  auto older = accept();
  say(first, older, hello_of(2));
  auto newer = accept();
  say(second, newer, hello_of(2, 2));
  EXPECT_TRUE(wires[0]->hung_up());
  EXPECT_FALSE(wires[1]->hung_up());
  // What came before its end is not undone, and its older boot count is refused from now on.
  auto again = accept();
  remote_link third{system};
  own(third.actor);
  say(third, again, hello_of(2, 1));
  EXPECT_EQ(third.take<hello_refused_v1>(), hello_refused_v1{hello_refusal::older_boot});
  EXPECT_FALSE(wires[1]->hung_up());
}

TEST_F(peer_actors, a_link_that_failed_is_replaced_after_a_pause) {
  configure({{{2}, "b"}});
  auto before = table();
  caf::anon_send_exit(links[0]->actor, caf::exit_reason::kill);
  run();
  EXPECT_FALSE(table());
  sched.advance_time(1s);
  run();
  auto after = table();
  ASSERT_TRUE(before && after);
  EXPECT_NE(before->at({2}), after->at({2}));
  EXPECT_EQ(links.size(), 2u);
}

TEST_F(peer_actors, session_survives_the_error_that_an_older_release_sends_for_unknown_messages) {
  remote_link remote{system};
  own(remote.actor);
  configure({{{2}, "b"}});
  auto session = accept();
  say(remote, session, hello_of(2));
  caf::anon_send(caf::actor_cast<caf::actor>(session),
                 caf::make_error(caf::sec::unexpected_message));
  say(remote, session, append_of(2));
  EXPECT_EQ(member.all<append>().size(), 1u);
  EXPECT_FALSE(wires.back()->hung_up());
}

TEST_F(peer_actors, a_removal_counts_once_it_is_committed) {
  remote_link remote{system};
  own(remote.actor);
  configure({{{2}, "b"}});
  auto session = accept();
  say(remote, session, hello_of(2));
  configure({{{3}, "c"}}, {{2}}, false);
  EXPECT_FALSE(wires.back()->hung_up()) << "it may be undone";
  configure({{{3}, "c"}}, {{2}});
  EXPECT_FALSE(wires.back()->hung_up()) << "it has yet to learn the outcome of its proposals";
  sched.advance_time(1s);
  run();
  EXPECT_TRUE(wires.back()->hung_up());
}

TEST_F(peer_actors, what_peers_say_first_arrives_as_it_was_sent) {
  auto expect_unchanged = [this](auto sent) {
    std::vector<char> bytes;
    caf::binary_serializer save{system, bytes};
    EXPECT_EQ(save(sent), caf::none);
    decltype(sent) received;
    caf::binary_deserializer load{system, bytes};
    EXPECT_EQ(load(received), caf::none);
    EXPECT_EQ(received, sent);
  };
  expect_unchanged(hello_v1{2, {3}, {4}, {5}, 6, {7}});
  expect_unchanged(hello_refused_v1{hello_refusal::removed});
  expect_unchanged(features_v1{1, {2}});
  expect_unchanged(ping_v1{8});
  expect_unchanged(pong_v1{9});
}

TEST(peer_families, have_the_names_and_labels_of_etcd) {
  peer_counters counters;
  auto figures = counters.of({0xab});
  figures->sent_bytes.add(5);
  figures->received_failures.add(2);
  figures->active.set(1);
  figures->round_trip.observe(150us);
  metrics::family_writer to;
  write_peers(counters, {0x1}, to);
  auto families = to.take();
  auto sample = [&](const std::string& name) -> const prometheus::ClientMetric& {
    auto family = std::ranges::find(families, name, &prometheus::MetricFamily::name);
    EXPECT_NE(family, families.end()) << name;
    return family->metric.at(0);
  };
  const auto& sent = sample("etcd_network_peer_sent_bytes_total");
  EXPECT_EQ(sent.counter.value, 5);
  EXPECT_EQ(sent.label.at(0).name, "To");
  EXPECT_EQ(sent.label.at(0).value, "ab");
  const auto& failures = sample("etcd_network_peer_received_failures_total");
  EXPECT_EQ(failures.counter.value, 2);
  EXPECT_EQ(failures.label.at(0).name, "From");
  const auto& active = sample("etcd_network_active_peers");
  EXPECT_EQ(active.gauge.value, 1);
  EXPECT_EQ(active.label.at(0).value, "1");
  EXPECT_EQ(active.label.at(1).value, "ab");
  const auto& trips = sample("etcd_network_peer_round_trip_time_seconds").histogram;
  EXPECT_EQ(trips.bucket.at(0).cumulative_count, 0u);
  EXPECT_EQ(trips.bucket.at(1).cumulative_count, 1u);
  EXPECT_NEAR(trips.bucket.at(1).upper_bound, 0.0002, 1e-9);
}

} // namespace
} // namespace troupe::peer
