#include "actors/client/transport/event_loop.hpp"

#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <pthread.h>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::clients {

namespace {

/// The queues of a thread loop. The thread and the timers share them, so a task may destroy the
/// loop.
struct loop_queues {
  using timer_key = std::pair<time_point, std::uint64_t>;

  void run();
  /// Waits for tasks or the next timer. Returns false if the loop has to stop after `batch`.
  bool take_tasks(std::vector<event_loop::task>& batch);
  void run_due_timers();

  std::mutex mutex; // guards the next three members
  std::vector<event_loop::task> tasks;
  bool sleeping = false;
  bool stopping = false;
  std::condition_variable wake;

  std::map<timer_key, event_loop::task> timers; // loop thread only
  std::uint64_t timers_started = 0;
};

void loop_queues::run() {
  pthread_setname_np(pthread_self(), "troupe-client");
  std::vector<event_loop::task> batch;
  for (bool more = true; more;) {
    more = take_tasks(batch);
    for (auto& work : batch)
      std::exchange(work, nullptr)();
    batch.clear();
    if (more && !timers.empty())
      run_due_timers();
  }
  // A task may own a timer, whose destructor accesses the map.
  while (!timers.empty())
    timers.extract(timers.begin());
}

bool loop_queues::take_tasks(std::vector<event_loop::task>& batch) {
  std::unique_lock lock{mutex};
  if (tasks.empty() && !stopping) {
    sleeping = true;
    if (timers.empty())
      wake.wait(lock);
    else
      wake.wait_until(lock, timers.begin()->first.first);
    sleeping = false;
  }
  batch.swap(tasks);
  return !stopping;
}

void loop_queues::run_due_timers() {
  const time_point now = std::chrono::steady_clock::now();
  // Timers that these callbacks start wait for the next round, so they cannot starve the tasks.
  const auto started_before = timers_started;
  while (!timers.empty()) {
    const auto [when, number] = timers.begin()->first;
    if (when > now || number >= started_before)
      return;
    timers.extract(timers.begin()).mapped()();
  }
}

class loop_timer final : public operation {
public:
  loop_timer(std::shared_ptr<loop_queues> queues, time_point when, event_loop::task work)
      : queues_{std::move(queues)}, key_{when, queues_->timers_started++} {
    queues_->timers.emplace(key_, std::move(work));
  }

  ~loop_timer() override {
    queues_->timers.extract(key_);
  }

private:
  std::shared_ptr<loop_queues> queues_;
  loop_queues::timer_key key_;
};

class thread_loop final : public event_loop {
public:
  ~thread_loop() override {
    if (thread_.get_id() == std::this_thread::get_id()) {
      request_stop();
      thread_.detach();
    } else {
      stop();
    }
  }

  void post(task work) override {
    std::unique_lock lock{queues_->mutex};
    if (queues_->stopping)
      return;
    queues_->tasks.push_back(std::move(work));
    if (!std::exchange(queues_->sleeping, false))
      return;
    const auto queues = queues_; // once unlocked, the task may destroy this object
    lock.unlock();
    queues->wake.notify_one();
  }

  operation_ptr start_timer(time_point when, task work) override {
    return std::make_unique<loop_timer>(queues_, when, std::move(work));
  }

  time_point now() const override {
    return std::chrono::steady_clock::now();
  }

  void stop() override {
    request_stop();
    std::call_once(joined_, [this] { thread_.join(); });
  }

private:
  void request_stop() {
    const std::lock_guard lock{queues_->mutex};
    queues_->stopping = true;
    queues_->wake.notify_one();
  }

  std::shared_ptr<loop_queues> queues_ = std::make_shared<loop_queues>();
  std::once_flag joined_;
  std::thread thread_{[queues = queues_] { queues->run(); }};
};

} // namespace

std::shared_ptr<event_loop> make_thread_loop() {
  return std::make_shared<thread_loop>();
}

} // namespace troupe::clients
