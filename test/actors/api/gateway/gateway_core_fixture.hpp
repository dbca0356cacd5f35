#pragma once

#include "actors/api/gateway/gateway_core.hpp"
#include "messages/proto/rpc.pb.h"

#include <chrono>
#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace troupe::gateway {

/// A gateway core with small limits. The test plays both the HTTP client and the service.
class gateway_core_test : public testing::Test {
protected:
  using what = call_event::what;

  static constexpr call_id client{1, 42, 7};
  static constexpr std::uint32_t edge = 99;

  gateway_output post(std::string path, std::string body, std::vector<http_header> headers = {},
                      call_id call = client, bool body_goes_on = false) {
    http_request request{.call = call,
                         .method = "POST",
                         .path = std::move(path),
                         .headers = std::move(headers),
                         .body = blob{std::move(body)},
                         .remote = "10.0.0.1:1",
                         .body_goes_on = body_goes_on};
    return on(request);
  }

  template <class Event>
  gateway_output on(const Event& event) {
    gateway_output out;
    core.on(event, now, out);
    return out;
  }

  gateway_output more(std::string body, bool last) {
    return on(
      http_event{.kind = http_event::what::body, .call = client, .body = blob{body}, .last = last});
  }

  gateway_output answer(rpc_answer answer) {
    return on(rpc_answers{{std::move(answer)}});
  }

  template <class Message>
  static rpc_answer part(const call_event& call, const Message& message) {
    return {.call = call.call,
            .has_message = true,
            .message = blob{message.SerializeAsString()},
            .tail = {}};
  }

  static std::vector<what> kinds(const gateway_output& out) {
    std::vector<what> result;
    result.reserve(out.calls.size());
    for (const auto& event : out.calls)
      result.push_back(event.kind);
    return result;
  }

  /// Opens a watch and delivers its first response.
  call_event watching() {
    auto open = post("/v3/watch", R"({"create_request":{"key":"YQ=="}})").calls.at(0);
    etcdserverpb::WatchResponse created;
    created.set_created(true);
    answer(part(open, created));
    return open;
  }

  const metrics::rpc_counters::method_counters& counted(rpc_method method) const {
    return counters->of(method);
  }

  gateway_config config{.edge = edge,
                        .max_open_calls = 3,
                        .max_message_bytes = 1'000,
                        .max_object_bytes = 2'000,
                        .max_held_bytes = 5'000,
                        .max_unanswered = 4};
  std::shared_ptr<metrics::rpc_counters> counters = std::make_shared<metrics::rpc_counters>();
  time_point now{std::chrono::hours{1}};
  gateway_core core{config, counters};
};

} // namespace troupe::gateway
