#pragma once

#include "test/actors/edge/conversation.hpp"

namespace troupe::test {

/// A conversation with helpers for plain HTTP over HTTP/2.
struct http2_conversation : conversation {
  explicit http2_conversation(const connection_limits& limits = {}, std::uint32_t window = 65'535,
                              bool automatic_window = true)
      : conversation(limits, window, automatic_window) {
    shared.http.gateway_prefixes = {"/v3/"};
    shared.http.streamed_paths = {"/v3/watch"};
  }

  /// Sends a request and returns its stream. `ends`: the body is complete.
  std::int32_t request(std::string method, std::string path, std::string body = {},
                       bool ends = true, const header_list& more = {}) {
    header_list header{{":method", std::move(method)},
                       {":scheme", "http"},
                       {":path", std::move(path)},
                       {":authority", "member:1"}};
    header.insert(header.end(), more.begin(), more.end());
    const auto id = peer.submit(header, std::move(body), ends);
    run();
    return id;
  }

  void respond(std::int32_t stream, std::string body, bool goes_on = false) {
    link.answer(http_response{.call = {7, 42, stream},
                              .content_type = "text/plain",
                              .body = std::move(body),
                              .body_goes_on = goes_on},
                now, 784'887'151);
    run();
  }

  void part(std::int32_t stream, std::string bytes, bool last = false) {
    link.answer(http_body_part{{7, 42, stream}, std::move(bytes), last}, now, out);
    run();
  }

  std::string status(std::int32_t stream) const {
    return peer.of(stream).field(":status");
  }

  std::vector<http_request> take_requests() {
    return std::exchange(out.requests, {});
  }

  /// Takes all events and returns those of one kind.
  std::vector<http_event> take_events(http_event::what kind) {
    auto result = std::exchange(out.http_events, {});
    std::erase_if(result, [&](const http_event& event) { return event.kind != kind; });
    return result;
  }

  /// Takes all events and returns the body bytes in them.
  std::string take_body() {
    std::string result;
    for (const auto& event : take_events(http_event::what::body))
      result += event.body.view();
    return result;
  }
};

} // namespace troupe::test
