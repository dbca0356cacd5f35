#include "actors/scheduler/compact_actor.hpp"
#include "actors/watch/watcher/job_train.hpp"
#include "test/support/actor_fixture.hpp"

#include <caf/make_counted.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/scoped_execution_unit.hpp>
#include <gmock/gmock.h>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe::watch {
namespace {

using call_journal = std::shared_ptr<std::vector<std::string>>;
using journal_actor = caf::typed_actor<caf::reacts_to<progress_marker>, caf::reacts_to<watch_order>,
                                       caf::reacts_to<watch_failed>>;

struct journal_state {
  static constexpr const char* name = "test.journal";

  journal_state(compact_actor& self, call_journal calls) : self(self), calls(std::move(calls)) {}

  void on(const progress_marker& marker) {
    calls->push_back(std::to_string(marker.round) + (self.has_mail() ? "+" : ""));
  }

  void on(const watch_order&) {
    self.quit();
  }

  void on(const watch_failed&) {
    throw std::runtime_error{"broken"};
  }

  void on_exit_request() {
    calls->emplace_back("exit");
  }

  void on_failure(const caf::error&) {
    calls->emplace_back("failure");
  }

  compact_actor& self;
  call_journal calls;
};

struct compact_actor_test : test::actor_fixture {
  compact_actor_test() {
    actor->attach_functor([this](const caf::error& why) { reason = why; });
  }

  /// Also checks that later messages are dropped, and that the state is destroyed.
  void expect_end(const caf::error& expected, const std::vector<std::string>& expected_calls) {
    for (int i = 0; i < 2; ++i) {
      send(actor, progress_marker{9});
      run();
    }
    ASSERT_TRUE(reason.has_value());
    EXPECT_EQ(reason->compare(expected), 0);
    EXPECT_EQ(*calls, expected_calls);
    EXPECT_EQ(calls.use_count(), 1);
    EXPECT_EQ(system.registry().running(), 0U);
  }

  call_journal calls = std::make_shared<std::vector<std::string>>();
  std::optional<caf::error> reason;
  journal_actor actor = typed_compact_actor<journal_actor, journal_state>::spawn(system, calls);
};

TEST_F(compact_actor_test, handles_messages_in_order_and_one_per_step) {
  EXPECT_EQ(run(), 0U);
  send(actor, progress_marker{1});
  send(actor, progress_marker{2});
  EXPECT_TRUE(step(actor));
  send(actor, progress_marker{3});
  EXPECT_EQ(run(), 2U);
  EXPECT_THAT(*calls, testing::ElementsAre("1+", "2+", "3"));
}

TEST_F(compact_actor_test, a_message_by_a_train_is_not_overtaken) {
  const auto train = caf::make_counted<job_train>(system, nullptr);
  auto* receiver = caf::actor_cast<caf::abstract_actor*>(actor);
  train->send(receiver, caf::make_message(progress_marker{1}));
  send(actor, progress_marker{2});
  train->send(receiver, caf::make_message(progress_marker{3}));
  EXPECT_EQ(run(), 0U);
  caf::scoped_execution_unit context{&system};
  train->leave(context);
  run();
  EXPECT_THAT(*calls, testing::ElementsAre("1+", "2+", "3"));
}

TEST_F(compact_actor_test, ends_on_quit) {
  send(actor, watch_order{});
  expect_end({}, {});
}

TEST_F(compact_actor_test, ends_on_an_exit_message_with_an_error) {
  caf::anon_send_exit(actor, caf::exit_reason::normal);
  caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  expect_end(caf::exit_reason::user_shutdown, {"exit"});
}

TEST_F(compact_actor_test, runs_no_handler_when_killed) {
  caf::anon_send_exit(actor, caf::exit_reason::kill);
  expect_end(caf::exit_reason::kill, {});
}

TEST_F(compact_actor_test, reports_an_exception_and_ends) {
  send(actor, watch_failed{});
  expect_end(caf::make_error(errc::internal), {"failure"});
}

TEST_F(compact_actor_test, empties_its_mailbox_and_ends_without_a_handle) {
  send(std::exchange(actor, {}), progress_marker{1});
  expect_end(caf::exit_reason::unreachable, {"1"});
}

TEST_F(compact_actor_test, refuses_a_request) {
  const caf::scoped_actor caller{system};
  caller->request(actor, caf::infinite, progress_marker{1})
    .receive([] { ADD_FAILURE(); },
             [](const caf::error& why) { EXPECT_TRUE(why == caf::sec::unexpected_message); });
}

} // namespace
} // namespace troupe::watch
