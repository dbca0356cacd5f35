#pragma once

#include "actors/auth/password_job.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::auth {

/// The password jobs that wait for a worker. Each worker has one job at a time, so a job whose
/// client has gone costs no CPU. Pure.
class password_queue {
public:
  /// When either bound is reached, `add` refuses.
  static constexpr std::size_t max_jobs = 1024;
  static constexpr std::size_t max_bytes = std::size_t{16} << 20;

  explicit password_queue(std::size_t workers) : idle_workers_(workers) {}

  /// Queues a job. A new password goes ahead of all logins and has room of its own, so that a flood
  /// of logins cannot keep an administrator from changing it. @returns false if there is no room.
  bool add(password_job job) {
    auto& queue = job.command.has_login() ? logins_ : changes_;
    const auto bytes = job.command.ByteSizeLong();
    if (queue.jobs.size() >= max_jobs || queue.bytes + bytes > max_bytes)
      return false;
    queue.bytes += bytes;
    queue.jobs.push_back(std::move(job));
    return true;
  }

  /// Returns the next job if a worker is idle. That worker is busy until `finished`.
  std::optional<password_job> take() {
    auto& queue = changes_.jobs.empty() ? logins_ : changes_;
    if (idle_workers_ == 0 || queue.jobs.empty())
      return std::nullopt;
    --idle_workers_;
    auto job = std::move(queue.jobs.front());
    queue.jobs.pop_front();
    queue.bytes -= job.command.ByteSizeLong();
    return job;
  }

  void finished() {
    ++idle_workers_;
  }

  void cancel(call_id call) {
    remove_if([call](const password_job& job) { return job.call == call; });
  }

  /// Removes the jobs whose deadline has passed, and returns their calls.
  std::vector<call_id> expire(time_point now) {
    return remove_if([now](const password_job& job) { return job.deadline <= now; });
  }

private:
  struct waiting_jobs {
    std::deque<password_job> jobs;
    std::size_t bytes = 0;
  };

  template <class Predicate>
  std::vector<call_id> remove_if(Predicate matches) {
    std::vector<call_id> removed;
    for (auto* queue : {&changes_, &logins_})
      std::erase_if(queue->jobs, [&](const password_job& job) {
        if (!matches(job))
          return false;
        queue->bytes -= job.command.ByteSizeLong();
        removed.push_back(job.call);
        return true;
      });
    return removed;
  }

  std::size_t idle_workers_;
  waiting_jobs changes_;
  waiting_jobs logins_;
};

} // namespace troupe::auth
