#include "actors/client/transport/event_loop.hpp"

#include <future>
#include <gtest/gtest.h>
#include <numeric>
#include <thread>

namespace troupe::clients {
namespace {

using namespace std::chrono_literals;

TEST(thread_loop, runs_the_tasks_of_each_thread_in_order_before_it_stops) {
  const auto loop = make_thread_loop();
  std::vector<int> first, second, expected(10'000);
  std::iota(expected.begin(), expected.end(), 0);
  const auto post_all = [&](std::vector<int>& seen) {
    for (const int number : expected)
      loop->post([&seen, number] { seen.push_back(number); });
  };
  std::thread other{[&] { post_all(second); }};
  post_all(first);
  other.join();
  loop->stop();
  loop->post([&] { first.clear(); });
  loop->stop();
  EXPECT_EQ(first, expected);
  EXPECT_EQ(second, expected);
}

TEST(thread_loop, runs_timers_in_order_unless_they_are_destroyed) {
  const auto loop = make_thread_loop();
  const auto start = loop->now();
  std::string order;
  std::promise<time_point> last;
  operation_ptr early, canceled, late, never;
  loop->post([&] {
    never = loop->start_timer(time_point::max(), [&] { order += "never "; });
    late = loop->start_timer(start + 20ms, [&] { last.set_value(loop->now()); });
    canceled = loop->start_timer(start + 10ms, [&] { order += "canceled "; });
    early = loop->start_timer(start + 5ms, [&] {
      canceled.reset();
      early.reset();
      order += "early ";
    });
  });
  EXPECT_GE(last.get_future().get(), start + 20ms);
  loop->stop();
  EXPECT_EQ(order, "early ");
}

TEST(thread_loop, can_be_destroyed_by_its_own_task) {
  auto loop = make_thread_loop();
  const std::weak_ptr<event_loop> observer = loop;
  const auto destroyed = std::make_shared<std::promise<void>>();
  auto future = destroyed->get_future();
  loop->post([&loop, destroyed] {
    loop.reset();
    destroyed->set_value();
  });
  future.wait();
  EXPECT_TRUE(observer.expired());
}

} // namespace
} // namespace troupe::clients
