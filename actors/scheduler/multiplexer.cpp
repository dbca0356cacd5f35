#include "actors/scheduler/multiplexer.hpp"

#include "actors/scheduler/notifier_count.hpp"
#include "actors/scheduler/scheduler.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/event_handler.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <cerrno>
#include <deque>
#include <mutex>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <system_error>
#include <utility>
#include <vector>

namespace troupe::inlining {

namespace {

/// Ends a blocking poll. Its eventfd is edge-triggered and never read, which saves the system call
/// that CAF's pipe needs for each wake-up.
class poll_waker final : public caf::io::network::event_handler {
public:
  explicit poll_waker(caf::io::network::default_multiplexer& of)
      : event_handler(of, ::eventfd(0, EFD_CLOEXEC)) {
    if (fd() < 0)
      throw std::system_error{errno, std::generic_category(), "cannot create an eventfd"};
  }

  /// On the multiplexer's thread.
  void start() {
    // `add` queues the present mask plus EPOLLIN. Only a handler without a mask counts as new.
    eventbf(static_cast<int>(EPOLLET));
    backend().add(caf::io::network::operation::read, fd(), this);
    eventbf(0);
    backend().handle_internal_events();
  }

  void wake() const {
    ::eventfd_write(fd(), 1);
  }

  void handle_event(caf::io::network::operation /*op*/) override {}

  void removed_from_loop(caf::io::network::operation /*op*/) override {}

  void graceful_shutdown() override {}
};

/// Keeps brokers and posted functions in queues of its own. CAF would resume them in the middle of
/// a poll and without a bound, while the actors that they have woken wait.
class inlining_multiplexer : public caf::io::network::default_multiplexer {
public:
  inlining_multiplexer(caf::actor_system* system, thread_kind kind)
      : default_multiplexer(system), kind_(kind) {}

  inlining_multiplexer(const inlining_multiplexer&) = delete;
  inlining_multiplexer& operator=(const inlining_multiplexer&) = delete;

  ~inlining_multiplexer() override {
    for (take_remote_jobs(); !ready_.empty(); take_remote_jobs())
      caf::scheduler::abstract_coordinator::cleanup_and_release(pop_ready());
  }

  void exec_later(caf::resumable* job) override {
    const auto type = job->subtype();
    if (type != caf::resumable::io_actor && type != caf::resumable::function_object) {
      system().scheduler().enqueue(job);
    } else if (running_here == this) {
      run_queue::current()->start_clock();
      ready_.push_back(job);
    } else {
      std::unique_lock lock{mutex_};
      remote_.push_back(job);
      if (std::exchange(sleeping_, false))
        notifiers_.unlock_and(lock, [this] { waker_.wake(); });
    }
  }

  void run() override {
    run_queue woken{*this, kind_, *limits_of(system())};
    running_here = this;
    waker_.start();
    while (num_socket_handlers() > 1) {
      poll_once(may_sleep());
      take_remote_jobs();
      run_jobs(woken);
      // A backlog keeps a spent budget spent.
      if (ready_.empty())
        woken.renew();
    }
    running_here = nullptr;
  }

private:
  bool may_sleep() {
    const std::scoped_lock lock{mutex_};
    sleeping_ = ready_.empty() && remote_.empty();
    return sleeping_;
  }

  void take_remote_jobs() {
    const std::scoped_lock lock{mutex_};
    sleeping_ = false;
    ready_.insert(ready_.end(), remote_.begin(), remote_.end());
    remote_.clear();
  }

  void run_jobs(run_queue& woken) {
    for (woken.run(); !ready_.empty() && woken.take_step(); woken.run())
      resume_next(1);
    // The budget is spent: each remaining job gets one whole turn, and wakes actors on the
    // scheduler.
    for (auto left = ready_.size(); left > 0; --left)
      resume_next(system().scheduler().max_throughput());
    handle_internal_events();
    // An actor woken by those events must not wait for the next poll.
    woken.flush();
  }

  void resume_next(std::size_t max_messages) {
    auto* job = pop_ready();
    if (job->resume(this, max_messages) == caf::resumable::resume_later)
      ready_.push_back(job);
    else
      caf::intrusive_ptr_release(job);
    handle_internal_events();
  }

  caf::resumable* pop_ready() {
    auto* job = ready_.front();
    ready_.pop_front();
    return job;
  }

  static inline thread_local const inlining_multiplexer* running_here = nullptr;

  thread_kind kind_;
  /// Only for the multiplexer's thread. Here and in `remote_`, each job holds a reference, and a
  /// broker appears at most once.
  std::deque<caf::resumable*> ready_;
  std::mutex mutex_;
  /// Jobs from other threads. Guarded by `mutex_`, like `sleeping_`.
  std::vector<caf::resumable*> remote_;
  /// The thread is in a blocking poll, and no wake-up is on its way.
  bool sleeping_ = false;
  poll_waker waker_{*this};
  notifier_count notifiers_;
};

/// CAF constructs a multiplexer from its actor system alone.
template <thread_kind Kind>
struct multiplexer_for final : inlining_multiplexer {
  explicit multiplexer_for(caf::actor_system* system) : inlining_multiplexer(system, Kind) {}
};

} // namespace

void use_multiplexer(caf::actor_system_config& config, thread_kind kind, const limits& bounds) {
  use_scheduler(config, bounds);
  if (kind == thread_kind::peer_io)
    config.load<caf::io::middleman, multiplexer_for<thread_kind::peer_io>>();
  else
    config.load<caf::io::middleman, multiplexer_for<thread_kind::general>>();
}

} // namespace troupe::inlining
