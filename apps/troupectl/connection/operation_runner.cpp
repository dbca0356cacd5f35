#include "apps/troupectl/connection/operation_runner.hpp"

#include <utility>

namespace troupe::ctl {

clients::call_status
operation_runner::run(client& through,
                      const std::function<clients::operation_ptr(clients::connection&)>& start) {
  clients::operation_ptr running;
  through.on_loop([&](clients::connection& to) { running = start(to); });
  const auto stop = [&] {
    finish({}); // unblocks a `post`
    through.on_loop([&](clients::connection&) { running.reset(); });
  };
  try {
    while (const auto task = take())
      task();
  } catch (...) {
    stop();
    throw;
  }
  stop();
  return *result_;
}

void operation_runner::post(std::function<void()> task) {
  std::unique_lock lock{mutex_};
  changed_.wait(lock, [this] { return !task_ || result_; });
  if (!result_)
    task_ = std::move(task);
  changed_.notify_all();
}

void operation_runner::finish(const clients::call_status& status) {
  const std::lock_guard lock{mutex_};
  if (!result_)
    result_ = status;
  changed_.notify_all();
}

std::function<void()> operation_runner::take() {
  std::unique_lock lock{mutex_};
  changed_.wait(lock, [this] { return task_ || result_; });
  changed_.notify_all();
  return std::exchange(task_, {});
}

} // namespace troupe::ctl
