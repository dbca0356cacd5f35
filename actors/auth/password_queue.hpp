#pragma once

#include "actors/auth/password_job.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::auth {

/// The password jobs that wait for a worker. Each worker has one job at a time, so a job whose
/// client has gone costs no CPU. Logins with equal credentials run one after the other, so that all
/// but the first can hit the `login_cache`. Pure.
class password_queue {
public:
  /// When either bound is reached, `add` refuses.
  static constexpr std::size_t max_jobs = 8192;
  static constexpr std::size_t max_bytes = std::size_t{16} << 20;

  explicit password_queue(std::size_t workers) : workers_(workers) {}

  /// Queues a job. A new password goes ahead of all logins and has room of its own, so that a flood
  /// of logins cannot keep an administrator from changing it. @returns false if there is no room.
  bool add(password_job job) {
    auto& queue = job.command.has_login() ? logins_ : changes_;
    const auto bytes = job.command.ByteSizeLong();
    if (queue.count >= max_jobs || queue.bytes + bytes > max_bytes)
      return false;
    ++queue.count;
    queue.bytes += bytes;
    queue.jobs.push_back(std::move(job));
    return true;
  }

  /// Returns the next job if a worker is idle. That worker is busy until `finished`.
  std::optional<password_job> take() {
    auto& queue = changes_.jobs.empty() ? logins_ : changes_;
    while (running_.size() < workers_ && !queue.jobs.empty()) {
      const auto next = queue.jobs.begin();
      if (const auto same = std::ranges::find(running_, next->digest, &running_job::digest);
          same != running_.end() && next->command.has_login()) {
        same->duplicates.splice(same->duplicates.end(), queue.jobs, next);
        continue;
      }
      running_.push_back({next->digest});
      queue.release(*next);
      auto job = std::move(*next);
      queue.jobs.pop_front();
      return job;
    }
    return std::nullopt;
  }

  void finished(const password_job& job) {
    const auto found = std::ranges::find(running_, job.digest, &running_job::digest);
    if (found == running_.end())
      return;
    logins_.jobs.splice(logins_.jobs.begin(), found->duplicates);
    running_.erase(found);
  }

  void cancel(call_id call) {
    remove_if([call](const password_job& job) { return job.call == call; }, 1);
  }

  /// Removes the jobs whose deadline has passed, and returns their calls.
  std::vector<call_id> expire(time_point now) {
    return remove_if([now](const password_job& job) { return job.deadline <= now; });
  }

private:
  struct waiting_jobs {
    void release(const password_job& job) {
      --count;
      bytes -= job.command.ByteSizeLong();
    }

    std::list<password_job> jobs;
    /// These two include the `duplicates`.
    std::size_t count = 0;
    std::size_t bytes = 0;
  };

  struct running_job {
    std::string digest;
    std::list<password_job> duplicates = {};
  };

  template <class Predicate>
  std::vector<call_id> remove_if(Predicate matches, std::size_t limit = SIZE_MAX) {
    std::vector<call_id> removed;
    const auto remove_from = [&](std::list<password_job>& jobs) {
      for (auto next = jobs.begin(); next != jobs.end() && removed.size() < limit;) {
        const auto job = next++;
        if (!matches(*job))
          continue;
        (job->command.has_login() ? logins_ : changes_).release(*job);
        removed.push_back(job->call);
        jobs.erase(job);
      }
    };
    remove_from(changes_.jobs);
    remove_from(logins_.jobs);
    for (auto& each : running_)
      remove_from(each.duplicates);
    return removed;
  }

  std::size_t workers_;
  std::vector<running_job> running_;
  waiting_jobs changes_;
  waiting_jobs logins_;
};

} // namespace troupe::auth
