#include "storage/repair/scrubber.hpp"

#include "storage/storage_error.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

namespace troupe::storage {

void scrubber::request_pass(std::string error) {
  if (damaged_store_files() == 0)
    suspicion_ = std::move(error);
}

std::int64_t scrubber::damaged_store_files() const {
  return std::ranges::count(progress_.damaged, false, is_log_segment);
}

std::vector<std::string> scrubber::step(std::int64_t now) {
  std::vector<std::string> found;
  if (++steps_ < paused_until_)
    return found;
  plan(now);
  const bool is_urgent = !tasks_.empty() && !tasks_.front().is_of_pass;
  budget_ = std::min<std::int64_t>(budget_, 0) + (is_urgent ? max_bytes_per_step : bytes_per_step_);
  while (!tasks_.empty() && budget_ > 0 && steps_ >= paused_until_) {
    try {
      if (!check_) {
        // Opening a file has its cost too.
        budget_ -= min_bytes_per_step / 16;
        check_ = start_check(tasks_.front().file);
      }
      if (!check_(budget_))
        break;
      progress_.damaged.erase(tasks_.front().file.path);
    } catch (const storage_error& failure) {
      on_failure(failure, found);
    }
    if (steps_ >= paused_until_)
      finish_task(now);
  }
  return found;
}

void scrubber::plan(std::int64_t now) {
  constexpr std::int64_t request_interval = 60;
  if (suspicion_ && steps_ >= next_requested_pass_
      && (!is_in_pass_ || bytes_per_step_ < max_bytes_per_step)) {
    const auto error = *std::exchange(suspicion_, std::nullopt);
    next_requested_pass_ = steps_ + request_interval;
    progress_.position.clear();
    start_pass(now);
    bytes_per_step_ = max_bytes_per_step;
    check_first([&](const std::string& path) { return error.contains(path); });
  }
  const bool is_due =
    !progress_.position.empty() || now >= progress_.started + period_ || now < progress_.started;
  if (is_due && !is_in_pass_ && steps_ >= std::min(period_, start_delay_steps))
    start_pass(now);
  if (!progress_.damaged.empty() && steps_ >= next_recheck_
      && (tasks_.empty() || tasks_.front().is_of_pass)) {
    check_ = nullptr;
    recheck_interval_ = std::min(2 * recheck_interval_, period_);
    next_recheck_ = steps_ + recheck_interval_;
    const auto files = list_();
    std::erase_if(progress_.damaged, [&](const std::string& path) {
      return std::ranges::count(files, path, &stored_file::path) == 0;
    });
    check_first([&](const std::string& path) { return progress_.damaged.contains(path); });
  }
}

void scrubber::start_pass(std::int64_t now) {
  auto files = list_();
  std::ranges::sort(files, {}, &stored_file::path);
  tasks_.clear();
  check_ = nullptr;
  std::int64_t bytes = 0;
  for (auto& file : files)
    if (file.path > progress_.position) {
      bytes += static_cast<std::int64_t>(file.bytes);
      tasks_.push_back({std::move(file)});
    }
  bytes_per_step_ = std::clamp(2 * bytes / period_, min_bytes_per_step, max_bytes_per_step);
  is_in_pass_ = !tasks_.empty();
  if (progress_.position.empty())
    progress_.started = now;
  if (!is_in_pass_)
    progress_.position.clear();
}

void scrubber::check_first(const std::function<bool(const std::string& path)>& selects) {
  for (auto& file : list_())
    if (selects(file.path))
      tasks_.push_front({.file = std::move(file), .is_of_pass = false});
}

void scrubber::on_failure(const storage_error& failure, std::vector<std::string>& found) {
  constexpr std::int64_t retry_delay = 2;
  constexpr int max_other_failures = 5;
  auto& [file, is_of_pass, has_failed, other_failures] = tasks_.front();
  check_ = nullptr;
  // A compaction or the log's release may have removed it meanwhile.
  if (progress_.damaged.contains(file.path)
      || std::ranges::count(list_(), file.path, &stored_file::path) == 0)
    return;
  // Without a free descriptor, the next file would fail too.
  const bool is_starved =
    std::string_view{failure.what()}.ends_with(std::generic_category().message(EMFILE));
  if (failure.code() != errc::data_damaged && !is_starved
      && ++other_failures == max_other_failures) {
    skipped_.emplace_back(failure.what());
    return;
  }
  if (failure.code() != errc::data_damaged || !std::exchange(has_failed, true)) {
    paused_until_ = steps_ + retry_delay;
    return;
  }
  progress_.damaged.insert(file.path);
  found.emplace_back(failure.what());
  recheck_interval_ = 1;
  next_recheck_ = steps_ + retry_delay;
}

void scrubber::finish_task(std::int64_t now) {
  const auto done = std::move(tasks_.front());
  tasks_.pop_front();
  check_ = nullptr;
  if (!done.is_of_pass)
    return;
  progress_.position = done.file.path;
  if (!tasks_.empty())
    return;
  progress_.position.clear();
  progress_.finished = now;
  is_in_pass_ = false;
  bytes_per_step_ = min_bytes_per_step;
}

} // namespace troupe::storage
