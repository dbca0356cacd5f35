#include "actors/scheduler/compact_actor.hpp"
#include "actors/watch/watcher/job_train.hpp"
#include "messages/ensure.hpp"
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
using journal_actor = caf::typed_actor<caf::reacts_to<watch_notice>, caf::reacts_to<watch_order>,
                                       caf::reacts_to<watch_failed>>;

struct journal_state {
  journal_state(compact_actor& self, call_journal calls) : self(self), calls(std::move(calls)) {}

  void on(const watch_notice& notice) {
    calls->push_back(std::to_string(notice.watch) + (self.has_mail() ? "+" : ""));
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

  void on_failure(const caf::error& reason) {
    EXPECT_EQ(reason.compare(caf::make_error(errc::internal)), 0);
    calls->emplace_back("failure");
  }

  compact_actor& self;
  call_journal calls;
};

struct compact_actor_test : test::actor_fixture {
  /// Also checks that later messages are dropped, and that the state is destroyed.
  void expect_end(const std::vector<std::string>& expected_calls) {
    for (int i = 0; i < 2; ++i) {
      send(actor, watch_notice{.watch = 9});
      run();
    }
    EXPECT_EQ(*calls, expected_calls);
    EXPECT_EQ(calls.use_count(), 1);
    EXPECT_EQ(system.registry().running(), 0U);
  }

  call_journal calls = std::make_shared<std::vector<std::string>>();
  journal_actor actor = typed_compact_actor<journal_actor, journal_state>::spawn(system, calls);
};

TEST_F(compact_actor_test, handles_messages_in_order_and_one_per_step) {
  EXPECT_EQ(run(), 0U);
  send(actor, watch_notice{.watch = 1});
  send(actor, watch_notice{.watch = 2});
  EXPECT_TRUE(step(actor));
  send(actor, watch_notice{.watch = 3});
  EXPECT_EQ(run(), 2U);
  EXPECT_THAT(*calls, testing::ElementsAre("1+", "2+", "3"));
}

TEST_F(compact_actor_test, a_message_by_a_train_is_not_overtaken) {
  const auto train = caf::make_counted<job_train>(system, nullptr);
  auto* receiver = caf::actor_cast<caf::abstract_actor*>(actor);
  train->send(receiver, caf::make_message(watch_notice{.watch = 1}));
  send(actor, watch_notice{.watch = 2});
  train->send(receiver, caf::make_message(watch_notice{.watch = 3}));
  EXPECT_EQ(run(), 0U);
  caf::scoped_execution_unit context{&system};
  train->leave(context);
  run();
  EXPECT_THAT(*calls, testing::ElementsAre("1+", "2+", "3"));
}

TEST_F(compact_actor_test, a_busy_actor_holds_the_token_of_a_train_until_it_has_run) {
  auto token = std::make_shared<int>();
  const std::weak_ptr held = token;
  send(actor, watch_notice{.watch = 1});
  caf::make_counted<job_train>(system, std::move(token))
    ->send(caf::actor_cast<caf::abstract_actor*>(actor),
           caf::make_message(watch_notice{.watch = 2}));
  EXPECT_TRUE(step(actor));
  EXPECT_FALSE(held.expired());
  EXPECT_TRUE(step(actor));
  EXPECT_TRUE(held.expired());
}

TEST_F(compact_actor_test, cannot_be_monitored) {
  EXPECT_THROW(actor->attach_functor([] {}), invariant_error);
}

TEST_F(compact_actor_test, ends_on_quit) {
  send(actor, watch_order{});
  expect_end({});
}

TEST_F(compact_actor_test, ends_on_an_exit_message_with_an_error) {
  caf::anon_send_exit(actor, caf::exit_reason::normal);
  caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  expect_end({"exit"});
}

TEST_F(compact_actor_test, runs_no_handler_when_killed) {
  caf::anon_send_exit(actor, caf::exit_reason::kill);
  expect_end({});
}

TEST_F(compact_actor_test, reports_an_exception_and_ends) {
  send(actor, watch_failed{});
  expect_end({"failure"});
}

TEST_F(compact_actor_test, empties_its_mailbox_and_ends_without_a_handle) {
  send(std::exchange(actor, {}), watch_notice{.watch = 1});
  expect_end({"1"});
}

TEST_F(compact_actor_test, refuses_a_request) {
  const caf::scoped_actor caller{system};
  caller->request(actor, caf::infinite, watch_notice{.watch = 1})
    .receive([] { ADD_FAILURE(); },
             [](const caf::error& why) { EXPECT_TRUE(why == caf::sec::unexpected_message); });
}

} // namespace
} // namespace troupe::watch
