#pragma once

#include "actors/runtime/counters/meter.hpp"
#include "actors/watch/session/session_core.hpp"
#include "messages/answer_bundle.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <cstdint>
#include <gtest/gtest.h>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::watch {

/// One stream of a client that watches, with a hand for everybody around it.
class session_fixture : public testing::Test {
protected:
  using WatchRequest = etcdserverpb::WatchRequest;
  using WatchResponse = etcdserverpb::WatchResponse;

  static constexpr call_id stream{3, 4, 5};

  explicit session_fixture(session_limits limits = {})
      : core(stream, {cluster_id{11}, member_id{22}}, limits, metrics::meter{nullptr, counters}) {}

  void send(const WatchRequest& request) {
    send_all({request});
  }

  void send_all(const std::vector<WatchRequest>& requests) {
    std::vector<call_event> events;
    for (const auto& request : requests)
      events.push_back({call_event::what::message, stream, rpc_method::watch_watch,
                        blob{request.SerializeAsString()}});
    for (auto& each : events)
      each.sender = sender;
    core.on(events, out);
  }

  void event(call_event::what kind) {
    core.on({{kind, stream, rpc_method::watch_watch}}, out);
  }

  static WatchRequest create(std::int64_t start = 0, std::int64_t id = 0) {
    WatchRequest request;
    auto& x = *request.mutable_create_request();
    x.set_key("k");
    x.set_start_revision(start);
    x.set_watch_id(id);
    return request;
  }

  static WatchRequest cancel(std::int64_t id) {
    WatchRequest request;
    request.mutable_cancel_request()->set_watch_id(id);
    return request;
  }

  static WatchRequest progress() {
    WatchRequest request;
    request.mutable_progress_request();
    return request;
  }

  void registered(std::int64_t published = 100, std::int64_t floor = -1) {
    core.on_registered(published, floor, term_t{7}, out);
  }

  /// Creates a watch that is registered and answered. @returns what the host learnt of it.
  enroll_watches::entry open(const WatchRequest& request) {
    send(request);
    auto step = take<enroll_watches>();
    registered();
    answers().clear();
    return step ? step->watches.at(0) : enroll_watches::entry{};
  }

  /// Takes the next step, if it is of this kind.
  template <class Step>
  std::optional<Step> take() {
    if (out.steps.empty() || !std::holds_alternative<Step>(out.steps.front()))
      return std::nullopt;
    auto step = std::get<Step>(std::move(out.steps.front()));
    out.steps.erase(out.steps.begin());
    return step;
  }

  std::optional<WatchResponse> answer() {
    if (answers().empty())
      return std::nullopt;
    auto x = std::move(answers_.front());
    answers_.erase(answers_.begin());
    EXPECT_EQ(x.call, stream);
    EXPECT_TRUE(x.has_message);
    EXPECT_FALSE(x.ends);
    WatchResponse response;
    EXPECT_TRUE(
      response.ParseFromString(std::string{x.message.view()} + std::string{x.tail.view()}));
    return response;
  }

  void deliver(const enroll_watches::entry& x, std::int64_t revision, std::size_t bytes,
               std::optional<std::uint64_t> epoch = {}) {
    WatchResponse events;
    events.add_events()->mutable_kv()->set_value(std::string(bytes, 'v'));
    core.on_delivery(
      {.watch = x.watch,
       .epoch = epoch.value_or(x.epoch),
       .first = revision,
       .events = 1,
       .piece = {response_frame{x.watch, revision}, blob{events.SerializeAsString()}},
       .slot = x.slot},
      out);
  }

  /// Takes the answer that only says that all messages were taken.
  bool confirmed() {
    if (answers().empty() || answers_.front().has_message || answers_.front().ends)
      return false;
    EXPECT_EQ(answers_.front().call, stream);
    answers_.erase(answers_.begin());
    return true;
  }

  void nothing_more() {
    EXPECT_TRUE(out.steps.empty());
    EXPECT_TRUE(answers().empty());
  }

  /// Those that were not taken yet, one by one.
  std::vector<rpc_answer>& answers() {
    std::ranges::move(unbundled(out.answers.take()), std::back_inserter(answers_));
    return answers_;
  }

  std::shared_ptr<metrics::node_counters> counters = std::make_shared<metrics::node_counters>();
  session_core core;
  session_output out;
  /// Of the requests that are sent from now on.
  caller_ptr sender;

private:
  std::vector<rpc_answer> answers_;
};

} // namespace troupe::watch
