#include "actors/scheduler/blocking_pool.hpp"

#include "actors/runtime/caf_logger.hpp"
#include "actors/runtime/resources/thread_name.hpp"

#include <caf/resumable.hpp>
#include <caf/scoped_execution_unit.hpp>
#include <condition_variable>
#include <deque>
#include <limits>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

namespace troupe {

struct blocking_pool::workers {
  /// The body of a thread.
  void run(caf::actor_system& system) {
    caf::scoped_execution_unit context{&system};
    std::condition_variable wake_up;
    std::unique_lock lock{mutex};
    for (bool timed_out = false;;) {
      if (jobs.empty()) {
        if (stopped || (timed_out && threads > 1))
          break;
        idle.push_back(&wake_up);
        timed_out = wake_up.wait_for(lock, idle_timeout) == std::cv_status::timeout;
        std::erase(idle, &wake_up);
        continue;
      }
      auto* job = jobs.front();
      jobs.pop_front();
      lock.unlock();
      while (job->resume(&context, std::numeric_limits<std::size_t>::max())
             == caf::resumable::resume_later) {
      }
      caf::intrusive_ptr_release(job);
      lock.lock();
      timed_out = false;
    }
    --threads;
  }

  std::chrono::nanoseconds idle_timeout;
  /// Guards the rest.
  std::mutex mutex;
  /// At most one for each member. Each holds a reference.
  std::deque<caf::resumable*> jobs;
  /// The last one is woken first, so that the others time out.
  std::vector<std::condition_variable*> idle;
  std::size_t threads = 0;
  /// No thread is started before this time, because the last attempt failed.
  std::chrono::steady_clock::time_point retry_at;
  bool stopped = false;
};

blocking_pool::blocking_pool(caf::actor_system& system, std::chrono::nanoseconds idle_timeout)
    : execution_unit(&system), workers_(std::make_shared<workers>()) {
  workers_->idle_timeout = idle_timeout;
}

blocking_pool::~blocking_pool() {
  const std::scoped_lock lock{workers_->mutex};
  workers_->stopped = true;
  for (auto* thread : workers_->idle)
    thread->notify_one();
}

void blocking_pool::exec_later(caf::resumable* job) {
  const std::scoped_lock lock{workers_->mutex};
  workers_->jobs.push_back(job);
  if (auto& idle = workers_->idle; !idle.empty()) {
    idle.back()->notify_one();
    idle.pop_back();
    return;
  }
  const auto now = std::chrono::steady_clock::now();
  if (now < workers_->retry_at)
    return;
  system().inc_detached_threads();
  try {
    std::thread{[shared = workers_, &home = system()] {
      name_this_thread("troupe-pool");
      home.thread_started();
      shared->run(home);
      // A member that has spawned an actor has made this thread hold the system's logger.
      release_caf_logger();
      home.thread_terminates();
      home.dec_detached_threads();
    }}.detach();
    ++workers_->threads;
  } catch (const std::system_error&) {
    system().dec_detached_threads();
    if (workers_->threads == 0)
      throw;
    workers_->retry_at = now + std::chrono::seconds{1};
  }
}

std::size_t blocking_pool::threads() const {
  const std::scoped_lock lock{workers_->mutex};
  return workers_->threads;
}

} // namespace troupe
