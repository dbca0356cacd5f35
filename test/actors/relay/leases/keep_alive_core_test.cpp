#include "actors/edge/protocol/answer_status.hpp"
#include "actors/relay/leases/keep_alive_core.hpp"
#include "messages/proto/relay.pb.h"

#include <deque>
#include <gtest/gtest.h>
#include <random>

namespace troupe::relays {
namespace {

using namespace std::chrono_literals;

/// A core in virtual time, and a model upstream. The parameter says whether that has
/// `Relay.KeepAlive`. It denies negative leases and the token "bad", and never renews `stuck`.
class keep_alive_test : public testing::TestWithParam<bool> {
protected:
  using lines = std::vector<std::string>;
  using what = call_event::what;
  static constexpr std::int64_t stuck = 999'999;

  struct model_stream {
    clients::call_headers headers;
    std::deque<troupepb::RenewalRequest> requests = {};
    bool half_closed = false;
  };

  static std::string text(errc error) {
    return std::string{status_of(error).text};
  }

  void send(what kind, int client, blob body = {}, call_metadata metadata = {}) {
    step(call_event{.kind = kind,
                    .call = {.stream = client},
                    .body = std::move(body),
                    .metadata = std::make_shared<call_metadata>(std::move(metadata))});
  }

  int open(const std::string& token, const std::vector<std::int64_t>& leases,
           bool require_leader = false) {
    send(what::open, ++last_client, {}, {.token = token, .require_leader = require_leader});
    for (const auto lease : leases)
      renew(last_client, lease);
    return last_client;
  }

  void renew(int client, std::int64_t lease) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(lease);
    send(what::message, client, blob{request.SerializeAsString()});
  }

  void end(upstream_id id, errc error) {
    streams.erase(id);
    step(stream_report{id, {}, clients::call_status{status_of(error).code, text(error)}});
  }

  /// Handles the next request of a stream. Returns false if there is nothing to do.
  bool serve(upstream_id id) {
    auto& stream = streams.at(id);
    const bool relayed = stream.headers.method == rpc_method::relay_keep_alive;
    if ((relayed && !supported) || (stream.half_closed && stream.requests.empty())) {
      end(id, stream.half_closed ? errc::none : errc::unimplemented);
      return true;
    }
    if (stream.requests.empty() || (!relayed && stream.requests.front().lease() == stuck))
      return false;
    const auto request = stream.requests.front();
    stream.requests.pop_front();
    etcdserverpb::LeaseKeepAliveResponse renewed;
    renewed.set_id(request.lease());
    troupepb::RenewalResponse response;
    response.set_id(request.id());
    response.set_response(renewed.SerializeAsString());
    if (request.lease() < 0 || request.token() == "bad") {
      response.set_code(static_cast<std::uint32_t>(grpc_code::permission_denied));
      response.set_message(denied);
    }
    if (!relayed && response.code() != 0)
      end(id, errc::permission_denied);
    else if (request.lease() != stuck)
      step(stream_report{
        id, blob{relayed ? response.SerializeAsString() : std::string{response.response()}}});
    return true;
  }

  void serve_all() {
    for (auto next = streams.begin(); next != streams.end();)
      next = serve(next->first) ? streams.begin() : std::next(next);
  }

  void pass(std::chrono::nanoseconds span, bool serving = true) {
    for (const auto until = now + span; now < until;) {
      now += 100ms;
      keep_alive_output out;
      core.on_tick(now, out);
      collect(out);
      if (serving)
        serve_all();
    }
  }

  template <class Input>
  void step(const Input& input) {
    keep_alive_output out;
    core.on(input, now, out);
    collect(out);
  }

  void write(model_stream& to, const blob& message) {
    EXPECT_FALSE(to.half_closed);
    auto& request = to.requests.emplace_back();
    clients::connection::parse(message, request);
    if (to.headers.method == rpc_method::lease_keep_alive) {
      request.set_lease(static_cast<std::int64_t>(request.id())); // both are field 1
      request.set_token(to.headers.token);
    }
    ++writes;
  }

  void collect(const keep_alive_output& out) {
    for (const auto& [kind, id, message, headers] : out.commands) {
      if (kind == stream_command::what::open)
        streams[id] = {headers};
      else if (kind == stream_command::what::write)
        write(streams.at(id), message);
      else if (kind == stream_command::what::half_close)
        streams.at(id).half_closed = true;
      else
        streams.erase(id);
      failovers += kind == stream_command::what::fail_over ? 1 : 0;
      most_streams = std::max(most_streams, streams.size());
    }
    for (const auto& answer : out.answers) {
      etcdserverpb::LeaseKeepAliveResponse response;
      clients::connection::parse(answer.message, response);
      const auto status = status_of(answer, rpc_method::lease_keep_alive);
      const auto ending = status.code == grpc_code::ok ? "OK" : status.text;
      received[answer.call.stream].push_back(answer.ends ? ending : std::to_string(response.id()));
    }
  }

  const std::string denied = text(errc::permission_denied);
  bool supported = GetParam();
  keep_alive_core core{std::size_t{1} << 19};
  time_point now;
  int last_client = 0;
  std::map<upstream_id, model_stream> streams;
  std::size_t most_streams = 0;
  int failovers = 0;
  int writes = 0;
  /// By client: the lease of each response, and the final status.
  std::map<int, lines> received;
};

TEST_P(keep_alive_test, many_tokens_share_few_streams) {
  for (int i = 1; i <= 300; ++i)
    open(std::to_string(i), {i});
  serve_all();
  for (int i = 1; i <= 300; ++i)
    EXPECT_EQ(received[i], lines{std::to_string(i)});
  EXPECT_LE(most_streams, supported ? 1U : 128U);
  EXPECT_LE(streams.size(), 8U);
}

TEST_P(keep_alive_test, an_earlier_renewal_of_the_lease_acknowledges_no_later_one) {
  const auto first = open("t", {1});
  serve_all();
  renew(first, 1);
  send(what::cancel, first);
  const auto second = open("t", {1});
  ASSERT_EQ(streams.size(), 1U);
  serve(streams.begin()->first);
  EXPECT_EQ(received[second], lines{});
  serve_all();
  EXPECT_EQ(received[second], lines{"1"});
}

TEST_P(keep_alive_test, an_error_ends_only_its_stream_after_the_earlier_responses) {
  open("t", {1, -2, 3});
  open("bad", {1});
  send(what::half_close, open("t", {1, 3}));
  send(what::message, open("t", {4}), blob{"\xff"});
  serve_all();
  EXPECT_EQ(received[1], (lines{"1", denied}));
  EXPECT_EQ(received[2], lines{denied});
  EXPECT_EQ(received[3], (lines{"1", "3", "OK"}));
  ASSERT_EQ(received[4].size(), 2U);
  EXPECT_NE(received[4][1], "OK");
}

TEST_P(keep_alive_test, a_stuck_renewal_times_out_alone) {
  open("t", {stuck, 1});
  open("t", {2});
  pass(supported ? 100ms : 600ms);
  EXPECT_EQ(received[2], lines{"2"});
  EXPECT_EQ(received[1], lines{});
  pass(7s);
  EXPECT_EQ(received[1],
            (supported ? lines{"1", text(errc::timeout)} : lines{text(errc::timeout)}));
  EXPECT_EQ(core.client_streams(), 1U);
}

TEST_P(keep_alive_test, a_flood_delays_and_ends_no_other_stream) {
  const auto flood = open("t", std::vector<std::int64_t>(1000, 1));
  const auto before = writes;
  const auto quiet = open("t", {2});
  EXPECT_LT(before, 256);
  EXPECT_EQ(writes, before + 1);
  while (received[flood].empty())
    renew(flood, 1);
  serve_all();
  EXPECT_EQ(received[flood], lines{text(errc::too_many_requests)});
  EXPECT_EQ(received[quiet], lines{"2"});
}

TEST_P(keep_alive_test, refuses_streams_beyond_its_memory) {
  while (received.empty())
    open("", {});
  EXPECT_EQ(received[641], lines{text(errc::too_many_requests)});
}

TEST_P(keep_alive_test, leaves_a_silent_endpoint) {
  open("t", {1});
  serve_all();
  renew(1, 2);
  pass(4s, false);
  EXPECT_EQ(failovers, 1);
  serve_all();
  EXPECT_EQ(received[1], (lines{"1", "2"}));
}

TEST_P(keep_alive_test, a_lost_leader_ends_only_streams_that_require_one) {
  open("t", {}, true);
  open("t", {});
  pass(100ms);
  ASSERT_TRUE(streams.at(upstream_id{1}).headers.require_leader);
  end(upstream_id{1}, errc::no_leader);
  EXPECT_EQ(received, (std::map<int, lines>{{1, {text(errc::no_leader)}}}));
}

TEST_P(keep_alive_test, answers_each_renewal_once_while_endpoints_fail_and_change_versions) {
  std::mt19937 random{GetParam() ? 1U : 2U};
  std::map<int, lines> expected;
  for (int round = 0; round < 200; ++round) {
    for (int i = 0; i < 5; ++i) {
      const bool allowed = random() % 4 != 0;
      const auto client = open(std::to_string(random() % 12), {1, 2, allowed ? 1 : -1});
      const bool cancels = random() % 5 == 0;
      send(cancels ? what::cancel : what::half_close, client);
      if (!cancels)
        expected[client] = allowed ? lines{"1", "2", "1", "OK"} : lines{"1", "2", denied};
    }
    for (auto steps = random() % 20; steps > 0 && !streams.empty(); --steps) {
      const auto id =
        std::next(streams.begin(), static_cast<int>(random() % streams.size()))->first;
      if (random() % 8 == 0)
        end(id, errc::stopped);
      else
        serve(id);
    }
    supported = round % 50 != 49;
    pass(random() % 10 * 100ms, false);
    pass(1s);
  }
  EXPECT_EQ(received, expected);
  pass(61s);
  EXPECT_EQ(core.client_streams() + core.upstream_count(), 0U);
}

INSTANTIATE_TEST_SUITE_P(relay_rpc, keep_alive_test, testing::Bool());

} // namespace
} // namespace troupe::relays
