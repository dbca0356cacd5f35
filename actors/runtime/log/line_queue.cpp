#include "actors/runtime/log/line_queue.hpp"

#include "actors/runtime/log/thread_mute.hpp"
#include "actors/runtime/resources/thread_name.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>

namespace troupe::log {

namespace {

using std::chrono::steady_clock;

constexpr steady_clock::duration max_line_wait = std::chrono::milliseconds{100};
/// Callers earn one unit of waiting time in so many units of time.
constexpr int time_per_wait = 20;
/// An output that never catches up reports its drops after so many lines.
constexpr std::uint64_t lines_per_report = 1000;
/// A fatal error overtakes a backlog of this size, because the process may exit before its turn.
constexpr std::size_t overtaken_bytes = std::size_t{64} << 10;

std::atomic<std::uint64_t> all_dropped_lines = 0;
thread_local bool is_queue_thread = false;

std::size_t bytes_of(const line& one) {
  auto bytes = sizeof one + one.text.size();
  for (const auto& field : one.fields)
    bytes += sizeof field + field.first.size() + field.second.size();
  return bytes;
}

std::size_t room_for(const line& one) {
  if (one.at == level::fatal)
    return 5 * line_queue::max_bytes;
  return (one.is_audit || one.at >= level::error ? 4 : 1) * line_queue::max_bytes;
}

/// Threads that start in its scope receive neither the process's signals nor SIGPIPE.
class blocked_signals {
public:
  blocked_signals() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : {SIGBUS, SIGFPE, SIGILL, SIGSEGV})
      sigdelset(&blocked, fault);
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }

  ~blocked_signals() {
    pthread_sigmask(SIG_SETMASK, &before_, nullptr);
  }

private:
  sigset_t before_;
};

} // namespace

struct line_queue::state {
  std::mutex mutex;
  std::condition_variable has_work;
  std::condition_variable has_progress;
  std::deque<line> lines;
  std::size_t bytes = 0;
  std::uint64_t queued = 0;
  std::uint64_t finished = 0;
  std::uint64_t unreported_drops = 0;
  /// A caller's wait has timed out, and the queue has not been empty since.
  bool is_behind = false;
  /// A flush has timed out, and no line was finished since.
  bool is_stuck = false;
  bool is_closed = false;
  /// A token bucket of waiting time.
  steady_clock::duration allowance = max_line_wait;
  steady_clock::time_point refilled = steady_clock::now();

  void add(line next) {
    const bool overtakes = next.at == level::fatal && bytes >= overtaken_bytes;
    bytes += bytes_of(next);
    ++queued;
    lines.insert(overtakes ? lines.begin() : lines.end(), std::move(next));
  }

  void count_drop() {
    ++unreported_drops;
    ++all_dropped_lines;
  }

  void run(const sink& write, const drop_report& report) {
    name_this_thread("troupe-logger");
    is_queue_thread = true;
    // A callback that uses Protobuf or gRPC can cause a record of its own.
    const thread_mute mute;
    std::unique_lock lock{mutex};
    while (true) {
      has_work.wait(lock, [this] { return is_closed || !lines.empty(); });
      if (lines.empty())
        return;
      const auto next = std::move(lines.front());
      lines.pop_front();
      bytes -= bytes_of(next);
      lock.unlock();
      const bool written = write(next);
      lock.lock();
      ++finished;
      is_stuck = false;
      if (!written)
        count_drop();
      else if (report && unreported_drops > 0
               && (lines.empty() || finished % lines_per_report == 0))
        add(report(std::exchange(unreported_drops, 0)));
      is_behind = is_behind && !lines.empty();
      has_progress.notify_all();
    }
  }
};

std::uint64_t dropped_lines() {
  return all_dropped_lines;
}

line_queue::line_queue(sink write, drop_report report, bool awaits_writes)
    : state_(std::make_shared<state>()), awaits_writes_(awaits_writes) {
  const blocked_signals inherited;
  std::thread{&state::run, state_, std::move(write), std::move(report)}.detach();
}

line_queue::~line_queue() {
  const std::scoped_lock lock{state_->mutex};
  state_->is_closed = true;
  state_->has_work.notify_one();
}

void line_queue::push(line next) {
  auto& queue = *state_;
  std::unique_lock lock{queue.mutex};
  if (queue.bytes >= room_for(next))
    return queue.count_drop();
  queue.add(std::move(next));
  queue.has_work.notify_one();
  const auto start = steady_clock::now();
  const auto earned = (start - std::exchange(queue.refilled, start)) / time_per_wait;
  queue.allowance = std::min(max_line_wait, queue.allowance + earned);
  if (!awaits_writes_ || queue.is_behind || queue.allowance.count() <= 0)
    return;
  const auto is_written = [&, own = queue.queued] { return queue.finished >= own; };
  if (!queue.has_progress.wait_until(lock, start + queue.allowance, is_written))
    queue.is_behind = true;
  queue.allowance -= std::min(max_line_wait, steady_clock::now() - start);
}

void line_queue::flush(steady_clock::time_point deadline) {
  auto& queue = *state_;
  std::unique_lock lock{queue.mutex};
  const auto is_empty = [&] { return queue.finished == queue.queued; };
  if (!queue.is_stuck && !is_queue_thread)
    queue.is_stuck = !queue.has_progress.wait_until(lock, deadline, is_empty);
}

} // namespace troupe::log
