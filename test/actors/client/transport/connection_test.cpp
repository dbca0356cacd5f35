#include "test/actors/client/transport/connection_fixture.hpp"

namespace troupe::clients {
namespace {

using namespace std::chrono_literals;

void refuse_without_leader(test_cluster& cluster) {
  for (auto* member : cluster.members)
    member->on_request = [](fake::server_call& call) { call.fail(errc::no_leader); };
}

call_status refused_stream() {
  return {.code = grpc_code::unavailable, .message = "REFUSED_STREAM", .not_executed = true};
}

TEST(connection, stays_on_the_first_ready_endpoint) {
  test_cluster c{3};
  c.members[0]->current_state = channel::state::failed;
  auto& first = c.start();
  c.respond(1, pb::PutResponse{});
  EXPECT_TRUE(first.status.value().ok());
  c.members[0]->current_state = channel::state::ready;
  c.start();
  EXPECT_EQ(c.calls(1).size(), 2U);
  EXPECT_EQ(c.loop->timer_count(), 0U);
}

TEST(connection, spreads_over_the_endpoints_that_are_up) {
  std::vector<std::size_t> calls(3);
  for (std::uint32_t number = 0; number < 300; ++number) {
    test_cluster c{3, {.spread = number}};
    c.members[0]->current_state = channel::state::failed;
    c.start();
    for (std::size_t i = 0; i < 3; ++i)
      calls[i] += c.calls(i).size();
  }
  EXPECT_GT(calls[1], 130U);
  EXPECT_GT(calls[2], 130U);
}

TEST(connection, waits_briefly_for_its_preferred_endpoint) {
  for (const bool connects : {true, false}) {
    test_cluster c{2, {.spread = 1}};
    c.members[1]->current_state = channel::state::connecting;
    c.start();
    c.loop->advance(100ms);
    if (connects)
      c.members[1]->current_state = channel::state::ready;
    c.loop->advance(200ms);
    EXPECT_EQ(c.calls(connects ? 1 : 0).size(), 1U);
  }
}

TEST(connection, never_repeats_a_write_whose_outcome_is_unknown) {
  std::vector<call_status> unknown{
    fake::broken_connection(),
    {grpc_code::resource_exhausted, "Received message larger than max (9 vs. 5)"},
    {grpc_code::resource_exhausted, "trying to send message larger than max"}};
  for (const auto error : {errc::leader_changed, errc::stopped, errc::timeout, errc::canceled,
                           errc::timeout_leader_failure, errc::timeout_connection_lost,
                           errc::deadline_exceeded, errc::internal, errc::no_space, errc::io_error})
    unknown.push_back(fake::status_for(error));
  for (const auto& status : unknown) {
    test_cluster c{2};
    auto& put = c.start(c.within(10s));
    c.fail(0, status);
    EXPECT_EQ(put.status.value().message, status.message);
    EXPECT_FALSE(put.status->not_executed) << status.message;
    c.loop->advance(20s);
    EXPECT_EQ(c.calls(0).size() + c.calls(1).size(), 1U) << status.message;
  }
}

TEST(connection, reports_a_refusal_as_not_executed_without_a_retry) {
  for (const auto error : {errc::lease_not_found, errc::too_many_requests, errc::unhealthy}) {
    test_cluster c{2};
    auto& put = c.start();
    c.fail(0, error);
    EXPECT_TRUE(put.status.value().not_executed);
    EXPECT_TRUE(c.calls(1).empty());
  }
}

TEST(connection, reports_an_unknown_outcome_after_a_safe_retry) {
  test_cluster c{3};
  auto& put = c.start();
  EXPECT_TRUE(c.calls(0).at(0)->headers.require_leader);
  c.fail(0, errc::no_leader);
  c.fail(1, fake::broken_connection());
  EXPECT_FALSE(put.status.value().not_executed);
  EXPECT_TRUE(c.calls(2).empty());
}

TEST(connection, repeats_an_interrupted_read_on_the_next_endpoint) {
  test_cluster c{2};
  auto& get = c.start<pb::RangeRequest>();
  c.fail(0, fake::broken_connection());
  c.respond(1, pb::RangeResponse{});
  EXPECT_TRUE(get.status.value().ok());
}

TEST(connection, rides_out_an_outage_of_its_only_endpoint) {
  test_cluster c;
  auto& get = c.start<pb::RangeRequest>(c.within(4s));
  c.members[0]->disconnect();
  auto& put = c.start(c.within(4s));
  c.loop->advance(2s);
  EXPECT_FALSE(get.status || put.status);
  c.members[0]->on_request = [](fake::server_call& call) { call.respond(blob{}); };
  c.members[0]->current_state = channel::state::ready;
  c.loop->advance(100ms);
  EXPECT_TRUE(get.status.value().ok());
  EXPECT_TRUE(put.status.value().ok());
  EXPECT_EQ(c.calls(0).size(), 3U);
}

TEST(connection, tries_a_read_once_per_endpoint_unless_it_rides_out_outages) {
  for (const std::size_t size : {1, 2}) {
    test_cluster c{size, {.ride_out_outages = false}};
    auto& get = c.start<pb::RangeRequest>(c.within(4s));
    for (std::size_t i = 0; i < size; ++i)
      c.fail(i, fake::broken_connection());
    EXPECT_EQ(get.status.value().message, fake::broken_connection().message);
    EXPECT_TRUE(get.status->not_executed);
  }
}

TEST(connection, repeats_an_unprocessed_write_on_the_same_endpoint) {
  for (const auto& options : {call_options{}, call_options{.endpoint = 0}}) {
    test_cluster c{1, {.ride_out_outages = false}};
    auto& put = c.start(options);
    c.fail(0, refused_stream());
    ASSERT_EQ(c.calls(0).size(), 2U);
    c.respond(0, pb::PutResponse{});
    EXPECT_TRUE(put.status.value().ok());
  }
}

TEST(connection, bounds_the_attempts_of_an_unprocessed_call) {
  test_cluster c{1, {.ride_out_outages = false}};
  c.members[0]->on_request = [](fake::server_call& call) { call.end(refused_stream()); };
  auto& put = c.start();
  c.loop->advance(10s);
  EXPECT_TRUE(put.status.value().not_executed);
  EXPECT_EQ(c.calls(0).size(), 20U);
}

TEST(connection, reopens_an_unprocessed_stream_unless_its_writes_are_too_large_to_keep) {
  for (const std::size_t size : {1, 100'000}) {
    test_cluster c{1, {.ride_out_outages = false}};
    int written = 0;
    bool ended = false;
    const auto opened = c.client->open(rpc_method::watch_watch, {},
                                       {.on_message = [](const blob&) {},
                                        .on_end = [&](const call_status&) { ended = true; },
                                        .on_written = [&] { ++written; }});
    opened->write(blob{std::string(size, 'a')});
    c.loop->run();
    const auto& streams = c.members[0]->streams;
    streams.at(0)->end(refused_stream());
    c.loop->run();
    ASSERT_EQ(ended, size > 1);
    if (ended)
      continue;
    opened->write(blob{std::string{"b"}});
    c.loop->run();
    ASSERT_EQ(streams.at(1)->requests.size(), 2U);
    EXPECT_EQ(streams[1]->requests[0].view(), "a");
    EXPECT_EQ(written, 2);
  }
}

TEST(connection, moves_a_write_from_a_member_that_is_not_serving) {
  test_cluster c{2};
  auto& put = c.start();
  c.fail(0, errc::not_serving);
  ASSERT_EQ(c.calls(1).size(), 1U);
  c.respond(1, pb::PutResponse{});
  EXPECT_TRUE(put.status.value().ok());
}

TEST(connection, tries_each_endpoint_once_while_learners_refuse_a_write) {
  test_cluster c{2};
  auto& put = c.start();
  c.fail(0, errc::not_supported_for_learner);
  ASSERT_EQ(c.calls(1).size(), 1U);
  EXPECT_FALSE(put.status);
  c.fail(1, errc::not_supported_for_learner);
  EXPECT_EQ(put.status.value().message, "etcdserver: rpc not supported for learner");
  EXPECT_TRUE(put.status->not_executed);
}

TEST(connection, moves_a_stream_from_a_member_that_is_not_serving) {
  test_cluster c{2};
  const auto opened = c.client->open(
    rpc_method::kv_range_stream, {},
    {.on_message = [](const blob&) {}, .on_end = [](const call_status&) { ADD_FAILURE(); }});
  opened->write(blob{std::string{"a"}});
  c.loop->run();
  c.members[0]->streams.at(0)->end({grpc_code::unavailable, "there is no connection available"});
  c.loop->run();
  EXPECT_EQ(c.members[1]->streams.at(0)->requests.at(0).view(), "a");
}

TEST(connection, waits_for_a_leader_until_the_deadline) {
  test_cluster c{2};
  refuse_without_leader(c);
  auto& put = c.start(c.within(8s));
  c.loop->advance(8s - 1ns);
  EXPECT_FALSE(put.status);
  EXPECT_EQ(c.calls(0).size(), 160U); // one round every 50 ms
  c.loop->advance(1ns);
  EXPECT_EQ(put.status.value().code, grpc_code::deadline_exceeded);
  EXPECT_TRUE(put.status->not_executed);
}

TEST(connection, limits_the_retries_of_a_call_without_a_deadline) {
  test_cluster c{2, {.connect_timeout = 1s}};
  refuse_without_leader(c);
  auto& put = c.start();
  c.loop->advance(1100ms);
  EXPECT_EQ(put.status.value().message, status_of(errc::no_leader).text);
}

TEST(connection, returns_no_leader_to_a_caller_that_requires_one) {
  test_cluster c{2};
  refuse_without_leader(c);
  auto& put = c.start({.require_leader = true});
  EXPECT_EQ(put.status.value().message, status_of(errc::no_leader).text);
  EXPECT_EQ(c.calls(0).size() + c.calls(1).size(), 2U);
}

TEST(connection, leaves_a_silent_endpoint_for_one_that_is_still_connecting) {
  test_cluster c{2};
  auto& first = c.start(c.within(1s));
  c.loop->advance(10s);
  EXPECT_EQ(first.status.value().code, grpc_code::deadline_exceeded);
  EXPECT_FALSE(first.status->not_executed);
  c.members[1]->current_state = channel::state::connecting;
  c.start();
  c.loop->advance(100ms);
  c.members[1]->current_state = channel::state::ready;
  c.loop->advance(100ms);
  EXPECT_EQ(c.calls(0).size(), 1U);
  EXPECT_EQ(c.calls(1).size(), 1U);
}

TEST(connection, returns_to_a_failed_endpoint_if_no_other_connects) {
  test_cluster c{2};
  c.members[1]->current_state = channel::state::connecting;
  c.start();
  c.fail(0, errc::no_leader);
  c.loop->advance(1s);
  EXPECT_EQ(c.calls(0).size(), 2U);
}

TEST(connection, shares_one_diagnosis_between_unreachable_calls) {
  test_cluster c{2, {.connect_timeout = 1500ms}};
  for (auto* member : c.members)
    member->disconnect();
  auto& timed = c.start(c.within(1s));
  auto& untimed = c.start();
  c.loop->advance(1500ms);
  EXPECT_EQ(timed.status.value().code, grpc_code::deadline_exceeded);
  EXPECT_EQ(untimed.status.value().code, grpc_code::unavailable);
  for (const auto* call : {&timed, &untimed}) {
    EXPECT_TRUE(call->status->not_executed);
    EXPECT_EQ(call->status->connection_problem, "connection refused");
  }
  EXPECT_EQ(c.members[0]->diagnoses, 1U);
}

TEST(connection, prefers_tls_failures_in_its_diagnosis) {
  test_cluster c{3};
  for (auto* member : c.members)
    member->disconnect();
  c.members[1]->diagnosis = {.connection_problem = "expired", .tls_failure = true};
  c.members[2]->diagnosis = {.connection_problem = "unknown CA", .tls_failure = true};
  auto& put = c.start(c.within(1s));
  c.loop->advance(1s);
  EXPECT_EQ(put.status.value().connection_problem, "expired; unknown CA");
  EXPECT_TRUE(put.status->tls_failure);
}

TEST(connection, fails_for_good_once_all_channels_are_closed) {
  test_cluster c;
  c.members[0]->disconnect();
  auto& waiting = c.start();
  c.members[0]->current_state = channel::state::closed;
  c.loop->advance(50ms);
  for (const auto* call : {&waiting, &c.start()}) {
    EXPECT_TRUE(call->status.value().closed);
    EXPECT_TRUE(call->status->not_executed);
    EXPECT_FALSE(call->status->is_transient());
  }
}

TEST(connection, keeps_a_pinned_call_on_its_endpoint) {
  test_cluster c{2};
  auto& get = c.start<pb::RangeRequest>({.endpoint = 1});
  c.fail(1, fake::broken_connection());
  EXPECT_EQ(get.status.value().code, grpc_code::unavailable);
  EXPECT_TRUE(c.calls(0).empty());
  EXPECT_EQ(c.start({.endpoint = 2}).status.value().code, grpc_code::invalid_argument);
}

TEST(connection, sends_nothing_after_the_deadline) {
  test_cluster c;
  EXPECT_TRUE(c.start(c.within(0s)).status.value().not_executed);
  EXPECT_TRUE(c.calls(0).empty());
}

TEST(connection, cancels_a_destroyed_call) {
  test_cluster c;
  auto& sent = c.start();
  c.members[0]->current_state = channel::state::connecting;
  auto& waiting = c.start();
  sent.work.reset();
  waiting.work.reset();
  c.members[0]->current_state = channel::state::ready;
  c.loop->advance(10s);
  ASSERT_EQ(c.calls(0).size(), 1U);
  EXPECT_TRUE(c.calls(0)[0]->canceled);
  EXPECT_FALSE(sent.status || waiting.status);
  EXPECT_EQ(c.loop->timer_count(), 0U);
}

TEST(connection, reports_a_malformed_response_as_an_unknown_outcome) {
  test_cluster c;
  auto& put = c.start();
  c.calls(0).at(0)->respond(blob{std::string{"\xff"}});
  c.loop->run();
  EXPECT_EQ(put.status.value().code, grpc_code::internal);
  EXPECT_FALSE(put.status->not_executed);
}

TEST(connection, applies_early_actions_to_a_stream_and_leaves_its_endpoint_when_it_breaks) {
  test_cluster c{2};
  for (auto* member : c.members)
    member->current_state = channel::state::connecting;
  std::vector<std::string> seen;
  const auto opened =
    c.client->open(rpc_method::watch_watch, {},
                   {.on_message = [&](const blob& bytes) { seen.emplace_back(bytes.view()); },
                    .on_end = [&](const call_status& status) { seen.push_back(status.message); }});
  opened->write(blob{std::string{"request"}});
  opened->close_writes();
  opened->pause();
  EXPECT_FALSE(opened->endpoint());
  for (auto* member : c.members)
    member->current_state = channel::state::ready;
  c.loop->advance(50ms);
  auto& server = *c.members[0]->streams.at(0);
  EXPECT_EQ(opened->endpoint(), 0U);
  EXPECT_EQ(server.requests.at(0).view(), "request");
  EXPECT_TRUE(server.writes_closed && server.paused);
  server.respond(blob{std::string{"event"}});
  server.end(fake::broken_connection());
  opened->resume();
  c.loop->run();
  EXPECT_EQ(seen, (std::vector<std::string>{"event", "Socket closed"}));
  c.start();
  EXPECT_EQ(c.calls(1).size(), 1U);
}

} // namespace
} // namespace troupe::clients
