#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <stop_token>
#include <thread>

namespace troupe::ctl {

/// Runs a function on its own thread. Destroying or replacing the job requests a stop and waits.
template <class Result>
class background_job {
public:
  background_job() = default;

  explicit background_job(std::function<Result(std::stop_token)> work) {
    std::packaged_task<Result(std::stop_token)> task{std::move(work)};
    result_ = task.get_future();
    thread_ = std::jthread{std::move(task)};
  }

  /// True from the start until `take`.
  bool is_pending() const {
    return result_.valid();
  }

  bool is_done() const {
    return is_pending() && result_.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
  }

  /// Returns the function's result, or throws its exception. @pre is_done()
  Result take() {
    return result_.get();
  }

private:
  std::future<Result> result_;
  std::jthread thread_;
};

} // namespace troupe::ctl
