#include "actors/client/api/completion_signal.hpp"

#include "actors/client/api/call_context.hpp"
#include "actors/runtime/callbacks/callback_queue.hpp"

#include <utility>

namespace troupe::clients {

class completion_signal::follower final : public callback_queue {
public:
  explicit follower(std::move_only_function<void()> callback) : callback_{std::move(callback)} {}

  void schedule() {
    post([this] { std::exchange(callback_, nullptr)(); });
  }

private:
  void on_closed() override {
    callback_ = nullptr;
  }

  std::move_only_function<void()> callback_;
};

void completion_signal::set() {
  {
    const std::scoped_lock lock{mutex_};
    if (std::exchange(is_set_, true))
      return;
    for (const auto& one : followers_)
      one->schedule();
  }
  changed_.notify_all();
}

bool completion_signal::wait(std::chrono::milliseconds timeout) {
  std::unique_lock lock{mutex_};
  const auto is_set = [this] { return is_set_; };
  if (timeout == kv::forever)
    changed_.wait(lock, is_set);
  else if (timeout.count() > 0)
    changed_.wait_for(lock, bounded(timeout), is_set);
  return is_set_;
}

void completion_signal::notify(std::move_only_function<void()> callback) {
  auto added = std::make_shared<follower>(std::move(callback));
  const std::scoped_lock lock{mutex_};
  followers_.push_back(added);
  if (is_set_)
    added->schedule();
}

void completion_signal::close() {
  std::unique_lock lock{mutex_};
  const auto closed = std::exchange(followers_, {});
  lock.unlock();
  for (const auto& one : closed)
    one->close();
}

} // namespace troupe::clients
