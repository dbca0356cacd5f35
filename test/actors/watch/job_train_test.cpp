#include "actors/watch/watcher/job_train.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/recorder.hpp"

#include <caf/make_counted.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <gmock/gmock.h>
#include <initializer_list>
#include <memory>
#include <string>
#include <vector>

namespace troupe::watch {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

/// Notes its name, and passes a tick on within its context.
using passer = caf::typed_actor<caf::reacts_to<tick>>;

using test_session = test::recorder<watch_deliveries, watch_notice, watch_failed>;

std::vector<std::int64_t> watches_of(const std::optional<watch_deliveries>& message) {
  std::vector<std::int64_t> result;
  if (message)
    for (const auto& delivery : message->batch->take())
      result.push_back(delivery.watch);
  return result;
}

struct job_train_test : test::actor_fixture {
  /// Delivers to a session by the train.
  passer spawn_watcher(std::int64_t watch, const test_session& session) {
    auto behave = [](passer::pointer, std::int64_t watch, const delivery_sink& session) {
      return passer::behavior_type{[=](const tick&) {
        ASSERT_NE(job_train::running(), nullptr);
        job_train::running()->deliver(session, {.watch = watch});
      }};
    };
    return own(system.spawn(behave, watch, delivery_sink{session.actor}));
  }

  passer spawn(const std::string& name, const passer& next = {}) {
    auto behave = [](passer::pointer self, const std::string& name, const passer& next,
                     const std::shared_ptr<std::vector<std::string>>& order) {
      return passer::behavior_type{[=](const tick&) {
        order->push_back(name);
        if (next)
          wake(next, self->context());
      }};
    };
    return own(system.spawn(behave, name, next, order));
  }

  static void wake(const passer& who, caf::execution_unit* context) {
    caf::actor_cast<caf::abstract_actor*>(who)->enqueue(nullptr, caf::make_message_id(),
                                                        caf::make_message(tick{}), context);
  }

  caf::intrusive_ptr<job_train> new_train() {
    return caf::make_counted<job_train>(system, std::exchange(token, nullptr));
  }

  /// Wakes them, once they are idle, by one train, which then waits for the scheduler.
  void send_train(std::initializer_list<passer> aboard) {
    run();
    const auto train = new_train();
    for (const auto& who : aboard)
      wake(who, train.get());
    train->leave(scheduler);
  }

  std::shared_ptr<std::vector<std::string>> order = std::make_shared<std::vector<std::string>>();
  std::shared_ptr<int> token = std::make_shared<int>(0);
  std::weak_ptr<int> end = token;

  /// Takes what a train leaves to the scheduler.
  struct scheduler_unit : caf::execution_unit {
    explicit scheduler_unit(job_train_test& of) : caf::execution_unit(&of.system), of(of) {}

    void exec_later(caf::resumable* job) override {
      of.sched.jobs.push_back(job);
    }

    job_train_test& of;
  };

  scheduler_unit scheduler{*this};
};

TEST_F(job_train_test,
       whom_several_wake_runs_behind_them_once_and_the_next_is_left_to_the_scheduler) {
  auto keeper = spawn("keeper");
  auto session = spawn("session", keeper);
  send_train({spawn("a", session), spawn("b", session)});
  ASSERT_TRUE(step_any());
  // The test scheduler gives everyone one message at a time.
  EXPECT_THAT(*order, ElementsAre("a", "b", "session"));
  EXPECT_TRUE(end.expired());
  run();
  EXPECT_THAT(*order, ElementsAre("a", "b", "session", "keeper", "session", "keeper"));
}

TEST_F(job_train_test, watchers_of_one_session_wake_it_by_one_message) {
  test_session one{system};
  test_session other{system};
  send_train(
    {spawn_watcher(1, one), spawn_watcher(2, one), spawn_watcher(3, other), spawn_watcher(4, one)});
  run();
  EXPECT_EQ(job_train::running(), nullptr);
  EXPECT_THAT(watches_of(one.take<watch_deliveries>()), ElementsAre(1, 2));
  EXPECT_THAT(watches_of(one.take<watch_deliveries>()), ElementsAre(4));
  EXPECT_THAT(watches_of(other.take<watch_deliveries>()), ElementsAre(3));
}

TEST_F(job_train_test, the_token_is_kept_until_each_session_has_taken_its_deliveries_or_ended) {
  test_session busy{system};
  test_session ended{system};
  caf::anon_send_exit(ended.actor, caf::exit_reason::kill);
  send_train({spawn_watcher(1, busy), spawn_watcher(2, ended)});
  run();
  const auto delivered = busy.take<watch_deliveries>();
  EXPECT_FALSE(end.expired());
  EXPECT_THAT(watches_of(delivered), ElementsAre(1));
  EXPECT_TRUE(end.expired());
}

TEST_F(job_train_test, who_is_awake_already_does_not_run_twice) {
  auto a = spawn("a");
  run();
  wake(a, &scheduler);
  auto train = new_train();
  wake(a, train.get());
  train->leave(scheduler);
  train.reset();
  EXPECT_TRUE(end.expired()) << "nobody is aboard";
  run();
  EXPECT_THAT(*order, ElementsAre("a", "a"));
}

TEST_F(job_train_test, who_has_ended_does_not_hold_up_the_others) {
  auto a = spawn("a");
  auto b = spawn("b");
  run();
  auto train = new_train();
  caf::actor_cast<caf::abstract_actor*>(a)->enqueue(
    nullptr, caf::make_message_id(),
    caf::make_message(caf::exit_msg{{}, caf::exit_reason::user_shutdown}), train.get());
  wake(b, train.get());
  train->leave(scheduler);
  train.reset();
  run();
  EXPECT_THAT(*order, ElementsAre("b"));
  EXPECT_TRUE(end.expired());
}

TEST_F(job_train_test, a_train_that_never_runs_lets_go_of_everybody) {
  auto a = spawn("a");
  run();
  auto train = new_train();
  wake(a, train.get());
  train.reset();
  EXPECT_TRUE(end.expired());
  EXPECT_THAT(*order, IsEmpty());
}

} // namespace
} // namespace troupe::watch
