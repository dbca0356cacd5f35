#include "messages/rpc_table.hpp"
#include "test/actors/api/service/service_fixture.hpp"

#include <vector>

namespace troupe::service {
namespace {

using namespace std::chrono_literals;

/// A member that has just started and knows no leader. It holds at most 5 events or 100 bytes.
struct require_leader_test : testing::Test {
  using what = call_event::what;
  using stream_list = std::vector<std::int32_t>;
  using event_list = std::vector<std::pair<std::int32_t, what>>;

  service_output send(what kind, std::int32_t stream, rpc_method method, std::string body = {},
                      bool require_leader = true) {
    call_event event{
      .kind = kind, .call = {.stream = stream}, .method = method, .body = blob{std::move(body)}};
    client.require_leader = require_leader;
    if (kind == what::request || kind == what::open)
      event.metadata = std::make_shared<call_metadata>(client);
    service_output out;
    core.on(call_batch{{event}}, now, out);
    return out;
  }

  service_output send_put(std::int32_t stream) {
    return send(what::request, stream, rpc_method::kv_put, put("a").SerializeAsString());
  }

  service_output set_leader(std::uint64_t leader) {
    service_output out;
    core.on(raft_status{.term = {++term}, .leader = {leader}}, now, out);
    return out;
  }

  service_output advance(std::chrono::nanoseconds span) {
    service_output out;
    core.on_tick(now += span, out);
    return out;
  }

  static std::size_t effects(const service_output& out) {
    return out.to_propose.size() + out.to_transfer.size() + (out.to_confirm ? 1 : 0)
           + out.points.size() + out.lists.size() + out.stream_events.size()
           + out.to_defragment.size() + out.watches.size() + out.leases.size() + out.recipes.size()
           + out.answers.size() + out.password_jobs.size() + out.diagnostics.size();
  }

  /// The calls that were refused with "no leader".
  static stream_list refused(const service_output& out) {
    stream_list result;
    for (const auto& answer : out.answers)
      if (answer.error == errc::no_leader)
        result.push_back(answer.call.stream);
    return result;
  }

  static event_list events(const std::vector<call_event>& sent) {
    event_list result;
    for (const auto& event : sent)
      result.emplace_back(event.call.stream, event.kind);
    return result;
  }

  static constexpr entry_id last{{2}, {5}};
  service_core core{{.leader_wait = 1s, .max_waiting_reads = 5, .max_waiting_bytes = 100},
                    {last, last}};
  call_metadata client;
  time_point now{1h};
  std::uint64_t term = 2;
};

TEST_F(require_leader_test, holds_every_method_that_needs_a_leader_until_one_is_elected) {
  std::int32_t stream = 0;
  for (const auto& rule : rpc_table()) {
    if (rule.path == rpc_path::edge)
      continue;
    SCOPED_TRACE(shape_of(rule.method).name);
    const bool held = rule.leader != rpc_leader::leaderless;
    set_leader(0);
    const auto kind = shape_of(rule.method).client_stream ? what::open : what::request;
    const auto before = send(kind, ++stream, rule.method);
    const auto after = set_leader(8);
    EXPECT_EQ(effects(before), held ? 0u : 1u);
    EXPECT_EQ(effects(after), held ? 1u : 0u);
    EXPECT_TRUE(refused(before).empty() && refused(after).empty());
    if (service_output done; !after.to_await.empty())
      core.on(applied{.upto = last, .answered_counter = after.to_await[0].counter}, done);
    if (after.to_confirm) {
      service_output done;
      core.on(read_index_reply{.round = after.to_confirm->round, .index = last.index}, now, done);
    }
  }
}

TEST_F(require_leader_test, proposes_a_held_write_once) {
  send_put(1);
  const auto out = set_leader(8);
  ASSERT_EQ(out.to_await.size(), 1u);
  EXPECT_EQ(out.to_await[0].call.stream, 1);
  EXPECT_EQ(out.to_propose.size(), 1u);
  EXPECT_EQ(effects(set_leader(9)), 0u);
  EXPECT_EQ(effects(advance(2s)), 0u);
}

TEST_F(require_leader_test, refuses_one_election_timeout_after_the_leader_was_lost) {
  set_leader(8);
  advance(1min);
  set_leader(0);
  advance(900ms);
  EXPECT_EQ(effects(send_put(1)), 0u);
  set_leader(0); // another term without a winner does not extend the wait
  EXPECT_EQ(effects(advance(99ms)), 0u);
  EXPECT_EQ(refused(advance(1ms)), stream_list{1});
  EXPECT_EQ(refused(send_put(2)), stream_list{2});
  EXPECT_EQ(refused(send(what::open, 3, rpc_method::watch_watch)), stream_list{3});
  EXPECT_EQ(effects(set_leader(8)), 0u) << "a refused call never runs";
  set_leader(0);
  EXPECT_EQ(effects(send_put(4)), 0u) << "each loss of a leader starts a new wait";
}

TEST_F(require_leader_test, refuses_one_election_timeout_after_the_start) {
  advance(0s);
  advance(999ms);
  EXPECT_EQ(effects(send_put(1)), 0u);
  EXPECT_EQ(refused(advance(1ms)), stream_list{1});
  EXPECT_EQ(refused(send_put(2)), stream_list{2});
}

TEST_F(require_leader_test, streams_get_a_retried_status_until_the_member_has_had_a_leader) {
  EXPECT_EQ(effects(send(what::open, 1, rpc_method::watch_watch)), 0U);
  EXPECT_EQ(advance(1s).answers.at(0).error, errc::not_serving);
  for (const auto method : {rpc_method::watch_watch, rpc_method::lease_keep_alive})
    EXPECT_EQ(send(what::open, 2, method).answers.at(0).error, errc::not_serving);
}

TEST_F(require_leader_test, a_cut_off_member_sends_a_streamed_list_elsewhere_but_not_a_watch) {
  set_leader(1);
  service_output out;
  core.on(raft_status{.term = {term}, .is_cut_off = true}, now, out);
  advance(1s);
  EXPECT_EQ(send(what::request, 1, rpc_method::kv_range_stream).answers.at(0).error,
            errc::not_serving);
  EXPECT_EQ(refused(send(what::open, 2, rpc_method::watch_watch)), stream_list{2});
}

TEST_F(require_leader_test, a_watch_gets_no_leader_only_after_it_has_tried_other_endpoints) {
  set_leader(1);
  service_output out;
  core.on(raft_status{.term = {term}, .is_cut_off = true}, now, out);
  client.resends_refused_calls = true;
  for (const bool require_leader : {true, false})
    EXPECT_EQ(send(what::open, 1, rpc_method::watch_watch, {}, require_leader).answers.at(0).error,
              errc::not_serving);
  client.has_returned = true;
  EXPECT_EQ(send(what::open, 2, rpc_method::watch_watch, {}, false).watches.size(), 1U);
  EXPECT_EQ(effects(send(what::open, 3, rpc_method::watch_watch)), 0U);
  EXPECT_EQ(effects(advance(2999ms)), 0U);
  EXPECT_EQ(refused(advance(1ms)), stream_list{3});
}

TEST_F(require_leader_test, keeps_the_order_of_stream_events) {
  send(what::open, 1, rpc_method::watch_watch);
  send(what::open, 2, rpc_method::lease_keep_alive);
  EXPECT_EQ(effects(send(what::message, 1, rpc_method::watch_watch)), 0u);
  send(what::message, 2, rpc_method::lease_keep_alive);
  send(what::half_close, 2, rpc_method::lease_keep_alive);
  const auto out = set_leader(8);
  EXPECT_EQ(events(out.watches), (event_list{{1, what::open}, {1, what::message}}));
  EXPECT_EQ(events(out.leases),
            (event_list{{2, what::open}, {2, what::message}, {2, what::half_close}}));
  EXPECT_EQ(send(what::message, 1, rpc_method::watch_watch).watches.size(), 1u);
}

TEST_F(require_leader_test, does_not_hold_open_streams_or_calls_without_the_metadata) {
  set_leader(8);
  send(what::open, 1, rpc_method::watch_watch);
  set_leader(0);
  EXPECT_EQ(send(what::message, 1, rpc_method::watch_watch).watches.size(), 1u);
  EXPECT_EQ(send(what::open, 2, rpc_method::watch_watch, {}, false).watches.size(), 1u);
}

TEST_F(require_leader_test, never_starts_a_cancelled_call) {
  send_put(1);
  send(what::open, 2, rpc_method::watch_watch);
  send(what::message, 2, rpc_method::watch_watch);
  send(what::request, 3, rpc_method::lock_lock);
  EXPECT_EQ(effects(send(what::cancel, 1, rpc_method::kv_put)), 0u);
  EXPECT_EQ(effects(send(what::cancel, 2, rpc_method::watch_watch)), 0u);
  const auto out = set_leader(8);
  EXPECT_EQ(effects(out), 1u);
  EXPECT_EQ(events(out.recipes), (event_list{{3, what::request}}));
}

TEST_F(require_leader_test, refuses_whole_calls_when_the_queue_is_full) {
  set_leader(8);
  set_leader(0);
  send(what::open, 1, rpc_method::watch_watch);
  EXPECT_EQ(refused(send(what::message, 1, rpc_method::watch_watch, std::string(101, 'x'))),
            stream_list{1});
  for (std::int32_t stream = 2; stream <= 6; ++stream)
    EXPECT_EQ(effects(send_put(stream)), 0u);
  EXPECT_EQ(refused(send_put(7)), stream_list{7});
  const auto out = set_leader(8);
  EXPECT_EQ(out.to_propose.size(), 5u);
  EXPECT_TRUE(out.watches.empty());
}

TEST(require_leader, held_stream_also_waits_for_log_replay) {
  service_core core{{}, {{{2}, {4}}, {{2}, {5}}}};
  const call_event open{.kind = call_event::what::open,
                        .method = rpc_method::watch_watch,
                        .metadata =
                          std::make_shared<call_metadata>(call_metadata{.require_leader = true})};
  const call_event message{.kind = call_event::what::message, .method = rpc_method::watch_watch};
  service_output out;
  core.on(call_batch{{open, message}}, start, out);
  core.on(raft_status{.term = {2}, .leader = {8}}, start, out);
  core.on(call_batch{{message}}, start, out);
  core.on_tick(start + 2s, out);
  EXPECT_TRUE(out.watches.empty() && out.answers.empty());
  core.on(applied{.upto = {{2}, {5}}}, out);
  ASSERT_EQ(out.watches.size(), 3u);
  EXPECT_EQ(out.watches[0].kind, call_event::what::open);
}

} // namespace
} // namespace troupe::service
