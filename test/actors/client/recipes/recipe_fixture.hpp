#pragma once

#include "test/support/fake_transport.hpp"
#include "test/support/text_message.hpp"

#include <gmock/gmock.h>

namespace troupe::clients {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;

/// A connection to two scripted members, in virtual time.
class recipe_fixture : public testing::Test {
protected:
  explicit recipe_fixture(connection_options options = {}) : cluster{2, std::move(options)} {}

  /// Runs the loop, and returns the calls or streams that are open on any member.
  std::vector<fake::server_call_ptr>
  open(std::vector<fake::server_call_ptr> fake::scripted_channel::* list) {
    loop.run();
    std::vector<fake::server_call_ptr> result;
    for (auto* member : cluster.members)
      std::ranges::copy_if(member->*list, std::back_inserter(result), &fake::server_call::is_open);
    return result;
  }

  std::vector<fake::server_call_ptr> calls() {
    return open(&fake::scripted_channel::calls);
  }

  std::vector<fake::server_call_ptr> streams() {
    return open(&fake::scripted_channel::streams);
  }

  /// Returns the one unary call that is open.
  fake::server_call& call() {
    return only(calls());
  }

  /// Returns the one stream that is open.
  fake::server_call& stream() {
    return only(streams());
  }

  /// Sends a message in Protobuf's text format, and runs the loop.
  template <class Response>
  void respond(fake::server_call& to, const std::string& text) {
    to.respond(test::parse<Response>(text));
    loop.run();
  }

  /// Ends a call, and advances the time until the client has made its next attempt.
  void end_and_await_retry(fake::server_call& attempt, const call_status& status) {
    attempt.end(status);
    await_attempt();
  }

  /// Advances the time until a call or a stream is open, for at most 2 s.
  void await_attempt() {
    for (int i = 0; i < 200 && calls().empty() && streams().empty(); ++i)
      loop.advance(10ms);
  }

  static std::string header(std::int64_t revision) {
    return "header { revision: " + std::to_string(revision) + " } ";
  }

  fake::scripted_cluster cluster;
  fake::manual_loop& loop = *cluster.loop;
  connection& client = *cluster.client;

private:
  static fake::server_call& only(const std::vector<fake::server_call_ptr>& list) {
    if (list.size() != 1)
      throw std::logic_error{std::to_string(list.size()) + " are open instead of one"};
    return *list[0];
  }
};

} // namespace troupe::clients
