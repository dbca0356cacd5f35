#include "actors/lab/store/actor_loop.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace troupe::lab::detail {

namespace {

class actor_loop final : public clients::event_loop,
                         public std::enable_shared_from_this<actor_loop> {
public:
  explicit actor_loop(caf::actor_system& system) : system_{system} {}

  void start() {
    const auto behavior = [](caf::event_based_actor* self, const std::weak_ptr<actor_loop>& weak) {
      return caf::behavior{[self, weak](caf::tick_atom) {
        if (const auto loop = weak.lock())
          loop->run_round(*self);
      }};
    };
    actor_ = system_.spawn(behavior, weak_from_this());
  }

  void post(task work) override {
    if (!actor_)
      return;
    tasks_.push_back(std::move(work));
    wake();
  }

  clients::operation_ptr start_timer(time_point when, task work) override {
    const timer_key key{when, timers_started_++};
    timers_.emplace(key, std::move(work));
    wake();
    return std::make_unique<timer>(shared_from_this(), key);
  }

  time_point now() const override {
    return system_.clock().now();
  }

  void stop() override {
    actor_ = nullptr;
    run_tasks();
    // A timer's task may own a timer, whose destructor accesses the map.
    while (!timers_.empty())
      timers_.extract(timers_.begin());
  }

private:
  using timer_key = std::pair<time_point, std::uint64_t>;

  class timer final : public clients::operation {
  public:
    timer(std::shared_ptr<actor_loop> loop, timer_key key)
        : loop_{std::move(loop)}, key_{std::move(key)} {}

    ~timer() override {
      loop_->timers_.extract(key_);
    }

  private:
    std::shared_ptr<actor_loop> loop_;
    timer_key key_;
  };

  void wake() {
    if (actor_ && !std::exchange(is_awake_, true))
      caf::anon_send(actor_, caf::tick_atom::value);
  }

  void run_tasks() {
    for (auto& work : std::exchange(tasks_, {}))
      std::exchange(work, nullptr)();
  }

  void run_round(caf::event_based_actor& self) {
    is_awake_ = true;
    run_tasks();
    const auto time = now();
    // Timers that these callbacks start wait for the next round, as on a real loop.
    const auto started_before = timers_started_;
    while (next_timer() <= time && timers_.begin()->first.second < started_before)
      timers_.extract(timers_.begin()).mapped()();
    is_awake_ = false;
    alarms_.erase(alarms_.begin(), alarms_.upper_bound(time));
    const auto next = next_timer();
    if (!tasks_.empty() || next <= time) {
      wake();
    } else if (next < (alarms_.empty() ? time_point::max() : *alarms_.begin())) {
      alarms_.insert(next);
      self.delayed_send(&self, next - time, caf::tick_atom::value);
    }
  }

  time_point next_timer() const {
    return timers_.empty() ? time_point::max() : timers_.begin()->first.first;
  }

  caf::actor_system& system_;
  /// Null once the loop has stopped.
  caf::actor actor_;
  std::vector<task> tasks_;
  std::map<timer_key, task> timers_;
  std::uint64_t timers_started_ = 0;
  /// When the actor's delayed messages are due. They cannot be canceled.
  std::set<time_point> alarms_;
  /// A round is running or due, and will see new tasks and timers.
  bool is_awake_ = false;
};

} // namespace

std::shared_ptr<clients::event_loop> make_actor_loop(caf::actor_system& system) {
  auto loop = std::make_shared<actor_loop>(system);
  loop->start();
  return loop;
}

} // namespace troupe::lab::detail
