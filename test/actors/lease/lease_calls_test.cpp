#include "actors/lease/lease_calls.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::lease {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;
using what = call_event::what;

/// Streams 1, 2 ... of clients that talk to the leader of term 2 about leases 5 (TTL 10 s) and 6
/// (20 s).
struct lease_calls_test : testing::Test {
  lease_calls_test() {
    hear(raft_role::leader, {1});
    apply({});
    apply(
      {{lease_change::what::granted, {5}, 10, {1}}, {lease_change::what::granted, {6}, 20, {2}}});
  }

  void hear(raft_role role, member_id leader) {
    lease_output decided;
    raft_status status{.role = role, .term = term, .leader = leader};
    core.on(status, now, decided);
    calls.on(status, now);
    finish(decided);
  }

  void apply(std::vector<lease_change> changes) {
    lease_output decided;
    core.on(lease_changes{.changes = std::move(changes), .upto = {term, {++index}}}, now, decided);
    calls.on_applied({index});
    finish(decided);
  }

  /// Ends a step as the manager does; who asks for a read round gets it at once, unless a test
  /// wants to answer by itself.
  void finish(const lease_output& decided = {}) {
    calls.on_decided(decided, now);
    calls.finish(revision, now, out);
    if (!rounds_by_hand && out.to_confirm)
      confirm({index});
  }

  void confirm(log_index at) {
    ASSERT_TRUE(out.to_confirm);
    calls.on(read_index_reply{std::exchange(out.to_confirm, {})->round, errc::none, at}, now);
    finish();
  }

  void revoke(std::int64_t id) {
    apply({{lease_change::what::revoked, {id}}});
  }

  void pass(std::chrono::nanoseconds span) {
    now += span;
    lease_output decided;
    core.propose_due(now, decided);
    calls.on_tick(now, out);
    finish(decided);
  }

  void event(what kind, std::int32_t stream, rpc_method method, std::string body = {},
             bool require_leader = false) {
    auto metadata = std::make_shared<call_metadata>();
    metadata->require_leader = require_leader;
    calls.on({{{.kind = kind,
                .call = {.stream = stream},
                .method = method,
                .body = blob{std::move(body)},
                .metadata = metadata}}},
             revision, now, out);
    finish();
  }

  void open(std::int32_t stream, bool require_leader = false) {
    event(what::open, stream, rpc_method::lease_keep_alive, {}, require_leader);
  }

  void renew(std::int32_t stream, std::int64_t id) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(id);
    event(what::message, stream, rpc_method::lease_keep_alive, request.SerializeAsString());
  }

  void half_close(std::int32_t stream) {
    event(what::half_close, stream, rpc_method::lease_keep_alive);
  }

  void time_to_live(std::int32_t stream, std::int64_t id, bool keys = false) {
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(id);
    request.set_keys(keys);
    event(what::request, stream, rpc_method::lease_time_to_live, request.SerializeAsString());
  }

  /// The renewals answered since the last time: "stream: id ttl @revision", or how a call ended.
  std::vector<std::string> answers() {
    std::vector<std::string> result;
    for (const auto& answer : std::exchange(out.answers, {})) {
      auto text = std::to_string(answer.call.stream) + ": ";
      if (answer.ends) {
        result.push_back(text + to_string(answer.error));
        continue;
      }
      etcdserverpb::LeaseKeepAliveResponse response;
      EXPECT_TRUE(response.ParseFromString(std::string{answer.message.view()}));
      EXPECT_EQ(response.header().raft_term(), term.value);
      EXPECT_EQ(response.header().member_id(), 1u);
      EXPECT_EQ(response.header().cluster_id(), 9u);
      result.push_back(text + std::to_string(response.id()) + " " + std::to_string(response.ttl())
                       + " @" + std::to_string(response.header().revision()));
    }
    return result;
  }

  template <class Response>
  Response only_answer() {
    Response response;
    EXPECT_EQ(out.answers.size(), 1u);
    EXPECT_TRUE(out.answers.at(0).ends);
    EXPECT_EQ(out.answers.at(0).error, errc::none);
    EXPECT_TRUE(response.ParseFromString(std::string{out.answers.at(0).message.view()}));
    out.answers.clear();
    return response;
  }

  lease_core core{{}};
  lease_calls calls{core, {{9}, {1}}, {.max_waiting_per_stream = 3, .max_waiting = 5}};
  time_point now{1h};
  term_t term{2};
  std::uint64_t index = 0;
  std::int64_t revision = 30;
  bool rounds_by_hand = false;
  call_output out;
};

TEST_F(lease_calls_test, each_renewal_gets_one_answer_in_order) {
  open(1);
  renew(1, 5);
  renew(1, 7);
  renew(1, 6);
  EXPECT_THAT(answers(), ElementsAre("1: 5 10 @30", "1: 7 0 @30", "1: 6 20 @30"));
}

TEST_F(lease_calls_test, half_close_ends_the_stream_after_its_answers) {
  open(1);
  renew(1, 5);
  half_close(1);
  EXPECT_THAT(answers(), ElementsAre("1: 5 10 @30", "1: none"));
  EXPECT_EQ(calls.streams(), 0u);
}

TEST_F(lease_calls_test, expired_lease_holds_its_stream_up_until_it_is_removed) {
  open(1);
  open(2);
  pass(10s);
  renew(1, 5);
  renew(1, 6);
  half_close(1);
  renew(2, 6);
  EXPECT_THAT(answers(), ElementsAre("2: 6 20 @30"));
  revision = 31;
  revoke(5);
  EXPECT_THAT(answers(), ElementsAre("1: 5 0 @30", "1: 6 20 @31", "1: none"))
    << "the header is as it was when the renewal came to its turn";
  EXPECT_EQ(calls.waiting(), 0u);
}

TEST_F(lease_calls_test, who_waits_hears_from_a_new_leader_that_the_lease_lives_again) {
  open(1);
  pass(10s);
  renew(1, 5);
  term = {4};
  hear(raft_role::leader, {1});
  EXPECT_THAT(answers(), IsEmpty()) << "the term has not begun in the applied state";
  apply({});
  EXPECT_THAT(answers(), ElementsAre("1: 5 10 @30"));
}

TEST_F(lease_calls_test, what_waits_is_bounded_per_stream) {
  open(1);
  pass(10s);
  for (int i = 0; i < 3; ++i)
    renew(1, 5);
  EXPECT_THAT(answers(), IsEmpty());
  renew(1, 6);
  EXPECT_THAT(answers(), ElementsAre("1: too many requests"));
  EXPECT_EQ(calls.waiting(), 0u);
  renew(1, 6);
  EXPECT_THAT(answers(), IsEmpty()) << "the client has not heard of the end yet";
}

TEST_F(lease_calls_test, what_waits_is_bounded_in_all) {
  pass(10s);
  for (std::int32_t stream = 1; stream <= 6; ++stream) {
    open(stream);
    renew(stream, 5);
  }
  EXPECT_THAT(answers(), ElementsAre("6: too many requests"));
  revoke(5);
  EXPECT_EQ(answers().size(), 5u);
}

TEST_F(lease_calls_test, client_that_has_gone_is_forgotten) {
  open(1);
  pass(10s);
  renew(1, 5);
  event(what::cancel, 1, rpc_method::lease_keep_alive);
  EXPECT_EQ(calls.waiting(), 0u);
  EXPECT_EQ(calls.streams(), 0u);
  revoke(5);
  EXPECT_THAT(answers(), IsEmpty());
}

TEST_F(lease_calls_test, message_that_is_no_renewal_ends_the_stream) {
  open(1);
  event(what::message, 1, rpc_method::lease_keep_alive, "\xff");
  EXPECT_THAT(answers(), ElementsAre("1: malformed message"));
}

TEST_F(lease_calls_test, time_to_live_counts_down) {
  pass(3s + 1ms);
  time_to_live(1, 5);
  auto answer = only_answer<etcdserverpb::LeaseTimeToLiveResponse>();
  EXPECT_EQ(answer.id(), 5);
  EXPECT_EQ(answer.ttl(), 6);
  EXPECT_EQ(answer.grantedttl(), 10);
  EXPECT_EQ(answer.header().revision(), 30);
}

TEST_F(lease_calls_test, time_to_live_of_an_unknown_lease_is_minus_one) {
  time_to_live(1, 7, true);
  auto answer = only_answer<etcdserverpb::LeaseTimeToLiveResponse>();
  EXPECT_EQ(answer.id(), 7);
  EXPECT_EQ(answer.ttl(), -1);
  EXPECT_EQ(answer.grantedttl(), 0);
}

TEST_F(lease_calls_test, keys_are_added_by_a_reader) {
  time_to_live(1, 6, true);
  EXPECT_THAT(out.answers, IsEmpty());
  ASSERT_EQ(out.to_read.size(), 1u);
  EXPECT_EQ(out.to_read[0].method, rpc_method::lease_time_to_live);
  EXPECT_EQ(out.to_read[0].deadline, now + 7s);
  etcdserverpb::LeaseTimeToLiveResponse begun;
  ASSERT_TRUE(begun.ParseFromString(std::string{out.to_read[0].body.view()}));
  EXPECT_EQ(begun.id(), 6);
  EXPECT_EQ(begun.ttl(), 20);
}

TEST_F(lease_calls_test, list_names_all_leases) {
  event(what::request, 1, rpc_method::lease_leases);
  auto answer = only_answer<etcdserverpb::LeaseLeasesResponse>();
  ASSERT_EQ(answer.leases_size(), 2);
  EXPECT_EQ(answer.leases(0).id(), 5);
  EXPECT_EQ(answer.leases(1).id(), 6);
}

TEST_F(lease_calls_test, without_a_leader_calls_wait_and_then_fail) {
  hear(raft_role::follower, {});
  open(1);
  renew(1, 5);
  time_to_live(2, 5);
  pass(7s - 1ns);
  EXPECT_THAT(answers(), IsEmpty());
  pass(1ns);
  EXPECT_THAT(answers(), ElementsAre("2: no leader", "1: no leader"));
  EXPECT_EQ(calls.waiting(), 0u);
}

TEST_F(lease_calls_test, with_a_leader_again_calls_go_on) {
  hear(raft_role::follower, {});
  open(1);
  renew(1, 5);
  time_to_live(2, 5);
  pass(1s);
  hear(raft_role::leader, {1});
  ASSERT_EQ(out.answers.size(), 2u);
  EXPECT_EQ(out.answers[0].call.stream, 1);
  EXPECT_EQ(out.answers[1].call.stream, 2);
  EXPECT_EQ(calls.waiting(), 0u);
}

TEST_F(lease_calls_test, stream_that_asks_for_a_leader_ends_when_it_is_gone_for_long) {
  open(1, true);
  open(2);
  hear(raft_role::follower, {});
  pass(3s - 1ns);
  EXPECT_THAT(answers(), IsEmpty());
  pass(1ns);
  EXPECT_THAT(answers(), ElementsAre("1: no leader"));
  EXPECT_EQ(calls.streams(), 1u);
}

TEST_F(lease_calls_test, nothing_is_said_before_a_round_shows_that_this_member_leads) {
  rounds_by_hand = true;
  open(1);
  renew(1, 5);
  time_to_live(2, 7);
  event(what::request, 3, rpc_method::lease_leases);
  EXPECT_THAT(out.answers, IsEmpty());
  confirm({index});
  EXPECT_EQ(out.answers.size(), 1u) << "the others came after that round began";
  confirm({index});
  EXPECT_EQ(out.answers.size(), 3u);
}

/// A leader whose disk lags applies nothing while the others commit.
TEST_F(lease_calls_test, there_is_no_such_lease_only_once_all_that_was_committed_is_applied) {
  rounds_by_hand = true;
  open(1);
  renew(1, 9);
  confirm({index + 2});
  EXPECT_THAT(answers(), IsEmpty());
  EXPECT_EQ(out.wanted, log_index{index + 2});
  apply({});
  EXPECT_THAT(answers(), IsEmpty());
  apply({{lease_change::what::granted, {9}, 30, {4}}});
  EXPECT_THAT(answers(), ElementsAre("1: 9 30 @30"));
  EXPECT_EQ(out.wanted, log_index{});
}

TEST_F(lease_calls_test, a_renewal_whose_round_fails_waits_for_the_next) {
  rounds_by_hand = true;
  open(1);
  renew(1, 5);
  calls.on(read_index_reply{std::exchange(out.to_confirm, {})->round, errc::leader_changed, {}},
           now);
  finish();
  EXPECT_FALSE(out.to_confirm) << "not at once";
  pass(100ms);
  confirm({index});
  EXPECT_THAT(answers(), ElementsAre("1: 5 10 @30"));
}

TEST_F(lease_calls_test, a_leader_that_hears_nobody_answers_nothing_and_says_so_in_time) {
  rounds_by_hand = true;
  open(1);
  renew(1, 5);
  pass(7s);
  EXPECT_THAT(answers(), ElementsAre("1: timeout"));
}

TEST_F(lease_calls_test, who_follows_has_the_leader_answer) {
  hear(raft_role::follower, {2});
  open(1);
  renew(1, 5);
  half_close(1);
  time_to_live(2, 5);
  ASSERT_EQ(out.letters.size(), 2u);
  EXPECT_EQ(out.letters[0].to, member_id{2});
  EXPECT_EQ(std::get<forward_lease>(out.letters[1].content),
            (forward_lease{{1}, {}, {{2, lease_question::what::time_to_live, {5}}}}));
  calls.on(forward_lease_reply{{}, {{1, errc::none, 10}, {2, errc::none, 8, 10}}, {index + 1}});
  finish();
  EXPECT_THAT(answers(), ElementsAre("1: 5 10 @30", "1: none"));
  apply({});
  EXPECT_EQ(only_answer<etcdserverpb::LeaseTimeToLiveResponse>().ttl(), 8)
    << "what it tells may lie behind an entry that is not applied here yet";
}

TEST_F(lease_calls_test, without_a_leader_the_list_is_what_this_member_has) {
  hear(raft_role::follower, {});
  event(what::request, 1, rpc_method::lease_leases);
  EXPECT_EQ(only_answer<etcdserverpb::LeaseLeasesResponse>().leases_size(), 2);
}

TEST_F(lease_calls_test, a_list_whose_leader_is_lost_meanwhile_is_answered) {
  rounds_by_hand = true;
  event(what::request, 1, rpc_method::lease_leases);
  EXPECT_THAT(out.answers, IsEmpty());
  hear(raft_role::follower, {});
  EXPECT_EQ(only_answer<etcdserverpb::LeaseLeasesResponse>().leases_size(), 2);
  EXPECT_EQ(calls.waiting(), 0u);
}

TEST_F(lease_calls_test, a_leader_that_cannot_be_reached_is_given_up_in_time) {
  hear(raft_role::follower, {2});
  open(1);
  renew(1, 5);
  time_to_live(2, 5);
  pass(7s);
  EXPECT_THAT(answers(), ElementsAre("2: timeout", "1: timeout"));
  EXPECT_EQ(calls.waiting(), 0u);
}

TEST_F(lease_calls_test, sick_member_ends_its_calls_but_renews_during_a_disk_stall) {
  const auto refused = std::string{": "} + to_string(errc::not_serving);
  hear(raft_role::follower, {2});
  open(1);
  renew(1, 5);
  time_to_live(2, 5);
  for (const auto cause : {health_cause::apply_stalled, health_cause::log_stalled})
    calls.on(member_health{.cause = cause, .serving = false}, out);
  EXPECT_THAT(answers(), ElementsAre("2" + refused));
  calls.on(member_health{.cause = health_cause::replication_stalled, .serving = false}, out);
  EXPECT_THAT(answers(), ElementsAre("1" + refused));
  EXPECT_EQ(calls.waiting(), 0u);
}

TEST_F(lease_calls_test, malformed_unary_requests_are_refused) {
  event(what::request, 1, rpc_method::lease_time_to_live, "\xff");
  event(what::request, 2, rpc_method::lease_leases, "\xff");
  const auto malformed = to_string(errc::malformed_message);
  EXPECT_THAT(answers(), ElementsAre("1: " + malformed, "2: " + malformed));
}

TEST_F(lease_calls_test, waiting_unary_calls_are_bounded_and_time_out) {
  rounds_by_hand = true;
  for (int stream = 1; stream <= 6; ++stream)
    event(what::request, stream, rpc_method::lease_leases);
  EXPECT_THAT(answers(), ElementsAre("6: " + to_string(errc::too_many_requests)));
  pass(7s);
  EXPECT_THAT(
    answers(),
    testing::AllOf(testing::SizeIs(5), testing::Each(testing::EndsWith(to_string(errc::timeout)))));
  EXPECT_EQ(calls.waiting(), 0U);
}

} // namespace
} // namespace troupe::lease
