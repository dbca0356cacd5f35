#pragma once

#include "test/support/fake_transport.hpp"

#include <gtest/gtest.h>

namespace troupe::clients {

/// An operation and its status, once it has ended.
struct started_call {
  operation_ptr work;
  std::optional<call_status> status;
};

/// A scripted cluster whose helpers run the loop after each action.
struct test_cluster : fake::scripted_cluster {
  using scripted_cluster::scripted_cluster;

  template <class Request = pb::PutRequest>
  started_call& start(call_options options = {}, const Request& request = {}) {
    auto& call = started.emplace_back();
    call.work = client->call(request, std::move(options), [&call](const auto& status, auto&&) {
      EXPECT_FALSE(call.status.has_value()) << "the callback ran twice";
      call.status = status;
    });
    EXPECT_FALSE(call.status.has_value()) << "the callback ran inside call()";
    loop->run();
    return call;
  }

  /// Ends the latest unary call of a member.
  void fail(std::size_t member, call_status status) {
    calls(member).back()->end(std::move(status));
    loop->run();
  }

  void fail(std::size_t member, errc error) {
    fail(member, fake::status_for(error));
  }

  void respond(std::size_t member, const google::protobuf::MessageLite& response) {
    calls(member).back()->respond(response);
    loop->run();
  }

  const std::vector<fake::server_call_ptr>& calls(std::size_t member) const {
    return members.at(member)->calls;
  }

  call_options within(std::chrono::nanoseconds span) const {
    return {.deadline = loop->now() + span};
  }

  std::deque<started_call> started;
};

} // namespace troupe::clients
