// The rules of inline execution, on real threads.

#include "actors/scheduler/timer_thread.hpp"
#include "test/actors/scheduler/task_actors.hpp"

#include <array>
#include <condition_variable>
#include <future>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <mutex>
#include <pthread.h>
#include <stdexcept>
#include <string>

namespace troupe::inlining::testing {

namespace {

using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

/// Records where tasks ran: "NAME inline" on the thread of the first record, else "NAME elsewhere".
class journal {
public:
  void note(const std::string& name) {
    const std::scoped_lock lock{mutex_};
    const auto thread = std::this_thread::get_id();
    if (first_thread_)
      lines_.push_back(name + (thread == first_thread_ ? " inline" : " elsewhere"));
    else
      first_thread_ = thread;
    changed_.notify_all();
  }

  auto task_noting(const std::string& name) {
    return [this, name](caf::scheduled_actor*) { note(name); };
  }

  /// Waits for `count` lines.
  std::vector<std::string> lines(std::size_t count) {
    std::unique_lock lock{mutex_};
    changed_.wait_for(lock, std::chrono::seconds{60}, [&] { return lines_.size() >= count; });
    return lines_;
  }

private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<std::thread::id> first_thread_;
  std::vector<std::string> lines_;
};

/// Has `sender` send one task to `receiver`, and returns where that ran.
std::string place_of(const caf::actor& sender, const caf::actor& receiver) {
  journal log;
  post(nullptr, sender, [&](auto* self) {
    log.note("sender");
    post(self, receiver, log.task_noting("ran"));
  });
  const auto lines = log.lines(1);
  await_idle(sender);
  await_idle(receiver);
  return lines.at(0);
}

/// Has `sender` send `count` numbered tasks to `receiver`.
void send_numbers(journal& log, const caf::actor& sender, const caf::actor& receiver, int count) {
  post(nullptr, sender, [&log, receiver, count](auto* self) {
    log.note("sender");
    for (int i = 1; i <= count; ++i)
      post(self, receiver, log.task_noting(std::to_string(i)));
  });
}

TEST(inlining, runs_the_receiver_after_the_senders_handler_has_returned) {
  for (int sender_type = 0; sender_type < 3; ++sender_type) {
    journal log;
    task_system system{untimed, thread_kind::general, 4};
    const std::vector senders{system.broker(), system.owner(), system.actor(actor_class::client)};
    const auto receiver = system.actor(actor_class::client);
    post(nullptr, senders.at(sender_type), [&](auto* self) {
      log.note("sender");
      post(self, receiver, log.task_noting("receiver"));
      log.note("end of handler");
    });
    EXPECT_THAT(log.lines(2), ElementsAre("end of handler inline", "receiver inline"));
  }
}

TEST(inlining, runs_a_request_through_another_system_and_back_on_one_thread) {
  journal log;
  task_system core;
  task_system port;
  const auto broker = port.broker();
  const auto first = core.actor(actor_class::client);
  const auto second = core.actor(actor_class::raft);
  post(nullptr, broker, [&](auto* self) {
    log.note("request");
    post(self, first, [&](auto*) {
      log.note("first");
      post(nullptr, second, [&](auto* last) {
        log.note("second");
        post(last, broker, log.task_noting("response"));
      });
    });
  });
  EXPECT_THAT(log.lines(3), ElementsAre("first inline", "second inline", "response inline"));
}

TEST(inlining, leaves_actors_that_have_not_opted_in_to_the_scheduler) {
  task_system system;
  const auto receiver = system.actor(actor_class::scheduled);
  EXPECT_EQ(place_of(system.broker(), receiver), "ran elsewhere");
  EXPECT_EQ(place_of(system.owner(), receiver), "ran elsewhere");
}

TEST(inlining, stops_running_an_actor_that_opts_out) {
  journal log;
  task_system system;
  const auto receiver = system.actor(actor_class::client);
  post(nullptr, system.broker(), [&](auto* self) {
    log.note("sender");
    post(self, receiver, [&](auto* leaving) {
      log.note("first");
      set_class(leaving, actor_class::scheduled);
    });
    post(self, receiver, log.task_noting("second"));
  });
  EXPECT_THAT(log.lines(2), ElementsAre("first inline", "second elsewhere"));
}

TEST(inlining, runs_nothing_inline_when_switched_off) {
  task_system system{std::nullopt};
  const auto receiver = system.actor(actor_class::raft);
  EXPECT_EQ(place_of(system.broker(), receiver), "ran elsewhere");
  EXPECT_EQ(place_of(system.owner(), receiver), "ran elsewhere");
}

TEST(inlining, never_uses_a_foreign_thread) {
  journal log;
  task_system system;
  log.note("the test's thread");
  post(nullptr, system.actor(actor_class::raft), log.task_noting("receiver"));
  EXPECT_THAT(log.lines(1), ElementsAre("receiver elsewhere"));
}

TEST(inlining, keeps_the_order_of_messages_when_the_steps_run_out) {
  journal log;
  task_system system{limits{.steps = 2, .time = untimed.time}};
  send_numbers(log, system.owner(), system.actor(actor_class::client), 4);
  EXPECT_THAT(log.lines(4), ElementsAre("1 inline", "2 inline", "3 elsewhere", "4 elsewhere"));
}

TEST(inlining, falls_back_to_the_scheduler_when_the_time_runs_out) {
  task_system system{limits{.time = std::chrono::nanoseconds{0}}};
  const auto receiver = system.actor(actor_class::raft);
  EXPECT_EQ(place_of(system.broker(), receiver), "ran elsewhere");
  EXPECT_EQ(place_of(system.owner(), receiver), "ran elsewhere");
}

TEST(inlining, schedules_the_actors_that_do_not_fit_into_the_queue) {
  journal log;
  task_system system{limits{.time = untimed.time, .waiting = 1}};
  const auto first = system.actor(actor_class::client);
  const auto second = system.actor(actor_class::client);
  post(nullptr, system.broker(), [&](auto* self) {
    log.note("sender");
    post(self, first, log.task_noting("first"));
    post(self, second, log.task_noting("second"));
  });
  EXPECT_THAT(log.lines(2), UnorderedElementsAre("first inline", "second elsewhere"));
}

void repeat_forever(caf::scheduled_actor* self) {
  post(self, caf::actor_cast<caf::actor>(self), repeat_forever);
}

TEST(inlining, an_actor_that_is_never_idle_holds_neither_a_multiplexer_nor_a_worker) {
  journal log;
  task_system system;
  const auto broker = system.broker();
  const auto busy = system.actor(actor_class::client);
  const auto other = system.actor(actor_class::scheduled);
  post(nullptr, broker, [&](auto* self) {
    log.note("sender");
    post(self, busy, repeat_forever);
    post(self, other, [&](auto* on_worker) { post(on_worker, broker, log.task_noting("broker")); });
  });
  EXPECT_THAT(log.lines(1), ElementsAre("broker inline"));
}

TEST(inlining, the_peer_thread_runs_client_actors_only_for_raft) {
  journal log;
  task_system system{untimed, thread_kind::peer_io};
  const auto broker = system.broker();
  const auto role = system.actor(actor_class::raft);
  const auto service = system.actor(actor_class::client);
  EXPECT_EQ(place_of(broker, role), "ran inline");
  EXPECT_EQ(place_of(broker, service), "ran elsewhere");
  post(nullptr, broker, [&](auto* self) {
    log.note("broker");
    post(self, role, [&](auto* from_role) {
      post(from_role, service, log.task_noting("from Raft"));
      post(nullptr, service, log.task_noting("from a client"));
    });
  });
  EXPECT_THAT(log.lines(2), ElementsAre("from Raft inline", "from a client elsewhere"));
}

TEST(inlining, a_detached_actor_with_more_work_does_not_hold_its_receivers) {
  journal log;
  task_system system;
  const auto owner = system.owner();
  const auto receiver = system.actor(actor_class::raft);
  post(nullptr, owner, [&](auto* self) {
    log.note("sender");
    post(self, receiver, log.task_noting("receiver"));
    post(self, owner, [&](auto*) { log.lines(1); });
  });
  EXPECT_THAT(log.lines(1), ElementsAre("receiver elsewhere"));
}

TEST(inlining, a_detached_actor_releases_its_receivers_before_it_blocks) {
  journal log;
  task_system system;
  const auto receiver = system.actor(actor_class::raft);
  post(nullptr, system.owner(), [&](auto* self) {
    log.note("sender");
    post(self, receiver, log.task_noting("receiver"));
    static_cast<owner_actor*>(self)->before_blocking();
    log.lines(1);
  });
  EXPECT_THAT(log.lines(1), ElementsAre("receiver elsewhere"));
}

#ifndef __SANITIZE_THREAD__ // `instrumented` has neither priorities nor skipping

TEST(inlining, runs_urgent_messages_first_and_retries_skipped_ones) {
  journal log;
  task_system system;
  const auto sender = system.actor(actor_class::client);
  const auto receiver = system.actor(actor_class::client);
  post(nullptr, receiver, [&](auto* self) {
    self->set_default_handler(caf::skip);
    auto* actor = static_cast<caf::event_based_actor*>(self);
    actor->become(caf::keep_behavior, [&log, actor](int number) {
      log.note(std::to_string(number));
      if (number == 3)
        actor->unbecome();
    });
  });
  await_idle(receiver);
  post(nullptr, sender, [&](auto* self) {
    log.note("sender");
    auto* actor = static_cast<caf::event_based_actor*>(self);
    post(self, receiver, log.task_noting("skipped"));
    actor->send(receiver, 2);
    actor->send(receiver, 3);
    post(self, receiver, log.task_noting("last"));
    actor->send<caf::message_priority::high>(receiver, 1);
  });
  EXPECT_THAT(log.lines(5),
              ElementsAre("1 inline", "2 inline", "3 inline", "skipped inline", "last inline"));
}

#endif

TEST(inlining, a_receiver_that_fails_ends_alone) {
  journal log;
  task_system system;
  const auto broker = system.broker();
  const auto failing = system.actor(actor_class::client);
  const auto next = system.actor(actor_class::client);
  failing->attach_functor([&](const caf::error&) { log.note("ended"); });
  post(nullptr, broker, [&](auto* self) {
    log.note("sender");
    post(self, failing, [](auto*) { throw std::runtime_error{"planted"}; });
    post(self, failing, log.task_noting("after the end"));
    post(self, next, [&](auto* from) { post(from, broker, log.task_noting("broker")); });
  });
  EXPECT_THAT(log.lines(2), ElementsAre("ended inline", "broker inline"));
}

TEST(inlining, the_last_message_of_a_sender_that_ends_is_delivered) {
  journal log;
  task_system system;
  const auto receiver = system.actor(actor_class::client);
  log.note("the test's thread");
  for (const auto& sender : {system.broker(), system.owner(), system.actor(actor_class::client)})
    post(nullptr, sender, [&](auto* self) {
      post(self, receiver, log.task_noting("receiver"));
      self->quit();
    });
  EXPECT_EQ(log.lines(3).size(), 3U);
}

timer_thread& timers_of(const caf::actor& actor) {
  return dynamic_cast<timer_thread&>(actor->home_system().clock());
}

void post_after(std::chrono::nanoseconds delay, const caf::actor& to,
                std::function<void(caf::scheduled_actor*)> run) {
  caf::delayed_anon_send(to, std::chrono::ceil<std::chrono::microseconds>(delay),
                         task{std::move(run)});
}

std::string name_of_this_thread() {
  std::array<char, 16> name{};
  pthread_getname_np(pthread_self(), name.data(), name.size());
  return name.data();
}

TEST(timer_thread, runs_only_the_actors_that_have_opted_in) {
  for (const auto with_class : {actor_class::client, actor_class::scheduled}) {
    std::promise<std::string> thread;
    task_system system;
    post_after({}, system.actor(with_class),
               [&](auto*) { thread.set_value(name_of_this_thread()); });
    EXPECT_EQ(thread.get_future().get() == "troupe-timer", with_class == actor_class::client);
  }
}

TEST(timer_thread, is_woken_only_by_a_timer_that_expires_first) {
  std::promise<void> expired;
  task_system system;
  const auto receiver = system.actor(actor_class::client);
  const auto never = [](auto*) { ADD_FAILURE() << "a timer expired early"; };
  for (int hours = 1; hours <= 100; ++hours) {
    post_after(std::chrono::hours{hours}, receiver, never);
    std::this_thread::yield();
  }
  EXPECT_LE(timers_of(receiver).interruptions(), 1U);
  post_after(std::chrono::milliseconds{1}, receiver, [&](auto*) { expired.set_value(); });
  expired.get_future().wait();
}

TEST(timer_thread, times_out_requests_and_drops_the_timeouts_of_an_actor_that_ends) {
  std::promise<caf::error> result;
  task_system system;
  const auto silent = system.actor(actor_class::client);
  post(nullptr, system.actor(actor_class::client), [&](auto* actor) {
    for (const auto timeout_ms : {3'600'000, 1})
      static_cast<plain_actor*>(actor)
        ->request(silent, std::chrono::milliseconds{timeout_ms}, task{[](auto*) {}})
        .then([] {}, [&](const caf::error& error) { result.set_value(error); });
  });
  EXPECT_EQ(result.get_future().get(), caf::sec::request_timeout);
  EXPECT_EQ(timers_of(silent).pending(), 1U);
  system.stop_actors();
  while (timers_of(silent).pending() > 0)
    std::this_thread::yield();
}

TEST(time_budget, is_extended_once_in_an_interval) {
  using std::chrono::microseconds;
  constexpr microseconds budget{200};
  const std::chrono::steady_clock::time_point start{std::chrono::hours{1}};
  budget_extension extension;
  EXPECT_EQ(extension.take(start, budget), microseconds{800});
  EXPECT_EQ(extension.take(start + microseconds{4999}, budget), microseconds{0});
  EXPECT_EQ(extension.take(start + microseconds{5000}, budget), microseconds{800});
}

} // namespace

} // namespace troupe::inlining::testing
