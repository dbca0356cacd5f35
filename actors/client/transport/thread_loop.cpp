#include "actors/client/transport/event_loop.hpp"
#include "actors/net/port/tcp_socket.hpp"
#include "actors/runtime/resources/thread_name.hpp"
#include "storage/fs/standard_streams.hpp"

#include <cstdint>
#include <map>
#include <mutex>
#include <poll.h>
#include <sys/eventfd.h>
#include <system_error>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

namespace troupe::clients {

namespace {

/// The queues of a thread loop. The thread and the operations share them, so a task may destroy the
/// loop.
struct loop_queues {
  loop_queues() {
    reserve_standard_streams();
    wake_up = unique_socket{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    if (!wake_up)
      throw std::system_error{errno, std::generic_category(), "failed to start a client"};
  }

  void run();
  /// Returns false if the loop has to stop.
  bool run_tasks();
  /// Waits for a task, a timer or a socket, and serves the sockets. Returns when the wait ended.
  time_point wait();
  void run_due_timers(time_point now);

  std::mutex mutex; // guards the next three members
  std::vector<event_loop::task> tasks;
  bool sleeping = false;
  bool stopping = false;
  unique_socket wake_up;

  // Loop thread only. The last part of a key is `operations_started`.
  std::map<std::pair<time_point, std::uint64_t>, event_loop::task> timers;
  std::map<std::tuple<int, bool, std::uint64_t>, event_loop::task> sockets;
  std::uint64_t operations_started = 0;
  std::vector<event_loop::task> batch;
  std::vector<pollfd> polled;
  std::vector<decltype(sockets)::key_type> polled_keys;
};

void loop_queues::run() {
  name_this_thread("troupe-client");
  // Sockets come before timers, so that a pause of this process times nothing out that has arrived.
  // The second pass over the tasks sends what the first has queued, without a poll in between.
  for (auto now = wait(); run_tasks(); now = wait()) {
    run_due_timers(now);
    if (!run_tasks())
      break;
  }
  // A task may own a timer, whose destructor accesses the map.
  while (!timers.empty())
    timers.extract(timers.begin());
}

bool loop_queues::run_tasks() {
  std::unique_lock lock{mutex};
  batch.swap(tasks);
  const bool continues = !stopping;
  lock.unlock();
  for (auto& work : batch)
    std::exchange(work, nullptr)();
  batch.clear();
  return continues;
}

time_point loop_queues::wait() {
  using namespace std::chrono;
  polled.assign({{.fd = wake_up.get(), .events = POLLIN}});
  polled_keys.clear();
  for (const auto& [key, work] : sockets) {
    const auto [socket, for_writing, number] = key;
    polled.push_back({socket, static_cast<short>(POLLIN | (for_writing ? POLLOUT : 0))});
    polled_keys.push_back(key);
  }
  std::unique_lock lock{mutex};
  const bool is_idle = sleeping = tasks.empty() && !stopping;
  lock.unlock();
  nanoseconds left{};
  if (const auto now = steady_clock::now(); is_idle && !timers.empty())
    left = std::max(timers.begin()->first.first, now) - now;
  const timespec timeout{floor<seconds>(left).count(), (left % 1s).count()};
  ppoll(polled.data(), polled.size(), is_idle && timers.empty() ? nullptr : &timeout, nullptr);
  const auto ended = steady_clock::now();
  lock.lock();
  sleeping = false;
  lock.unlock();
  if (eventfd_t count = 0; polled.front().revents != 0)
    eventfd_read(wake_up.get(), &count);
  for (std::size_t i = 1; i < polled.size(); ++i)
    if (const auto found = sockets.find(polled_keys[i - 1]);
        polled[i].revents != 0 && found != sockets.end())
      event_loop::task{found->second}(); // a copy, because it may end its own watch
  return ended;
}

void loop_queues::run_due_timers(time_point now) {
  // Timers that these callbacks start wait for the next round, so they cannot starve the tasks.
  const auto started_before = operations_started;
  while (!timers.empty()) {
    const auto [when, number] = timers.begin()->first;
    if (when > now || number >= started_before)
      return;
    timers.extract(timers.begin()).mapped()();
  }
}

/// An entry of `loop_queues::timers` or `sockets`.
template <class Map>
class loop_entry final : public operation {
public:
  loop_entry(std::shared_ptr<Map> map, Map::key_type key, event_loop::task work)
      : map_{std::move(map)}, key_{key} {
    map_->emplace_hint(map_->end(), key_, std::move(work));
  }

  ~loop_entry() override {
    map_->extract(key_);
  }

private:
  std::shared_ptr<Map> map_;
  Map::key_type key_;
};

class thread_loop final : public io_loop {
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
    eventfd_write(queues->wake_up.get(), 1);
  }

  operation_ptr start_timer(time_point when, task work) override {
    return add(queues_->timers, {when, queues_->operations_started++}, std::move(work));
  }

  operation_ptr watch_socket(int socket, bool for_writing, task work) override {
    return add(queues_->sockets, {socket, for_writing, queues_->operations_started++},
               std::move(work));
  }

  time_point now() const override {
    return std::chrono::steady_clock::now();
  }

  void stop() override {
    request_stop();
    std::call_once(joined_, [this] { thread_.join(); });
  }

private:
  template <class Map>
  operation_ptr add(Map& map, Map::key_type key, task work) {
    return std::make_unique<loop_entry<Map>>(std::shared_ptr<Map>{queues_, &map}, key,
                                             std::move(work));
  }

  void request_stop() {
    const std::lock_guard lock{queues_->mutex};
    queues_->stopping = true;
    eventfd_write(queues_->wake_up.get(), 1);
  }

  std::shared_ptr<loop_queues> queues_ = std::make_shared<loop_queues>();
  std::once_flag joined_;
  std::thread thread_{[queues = queues_] { queues->run(); }};
};

} // namespace

std::shared_ptr<io_loop> make_thread_loop() {
  return std::make_shared<thread_loop>();
}

} // namespace troupe::clients
