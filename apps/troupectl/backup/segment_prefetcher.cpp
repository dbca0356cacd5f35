#include "apps/troupectl/backup/segment_prefetcher.hpp"

#include "apps/troupectl/backup/segment_names.hpp"

#include <numeric>

namespace troupe::ctl {

namespace {

constexpr std::uint64_t max_batch_bytes = 2 << 20;
/// A batch of unmerged segments takes a request for each, and one more.
constexpr std::size_t max_batch_files = 16;

std::uint64_t total_size(const std::vector<segment_extent>& extents) {
  return std::transform_reduce(extents.begin(), extents.end(), std::uint64_t{0}, std::plus{},
                               [](const segment_extent& each) { return each.size_bytes; });
}

} // namespace

segment_prefetcher::segment_prefetcher(settings wanted)
    : settings_(std::move(wanted)), next_(settings_.first), unplanned_(settings_.first) {}

segment_prefetcher::~segment_prefetcher() {
  stopping_ = true;
}

std::optional<std::string> segment_prefetcher::take() {
  const auto number = next_++;
  fetched_.erase(fetched_.begin(), fetched_.lower_bound(number));
  start_batches();
  if (!running_.empty() && running_.front().first <= number) {
    auto done = std::move(running_.front());
    running_.pop_front();
    running_bytes_ -= done.size_bytes;
    fetched_ = done.result.get();
    idle_targets_.push_back(std::move(done.target));
  }
  auto found = fetched_.extract(number);
  return found ? std::optional{std::move(found.mapped())} : std::nullopt;
}

std::unique_ptr<backup_target> segment_prefetcher::idle_target() {
  if (idle_targets_.empty())
    return open_target(settings_.location, [this] {
      return stopping_ || (settings_.canceled && settings_.canceled());
    });
  auto target = std::move(idle_targets_.back());
  idle_targets_.pop_back();
  return target;
}

/// Returns false after the last folder, and at a missing or corrupt one.
bool segment_prefetcher::plan_next_folder() {
  const auto first = std::exchange(unplanned_, UINT64_MAX);
  if (first > settings_.last || first == UINT64_MAX)
    return false;
  auto target = idle_target();
  std::vector<segment_extent> extents;
  try {
    extents = list_segments(*target, first);
  } catch (const backup_damaged&) {
    return false;
  }
  idle_targets_.push_back(std::move(target));
  std::uint64_t batch_bytes = 0;
  for (const auto& each : extents) {
    if (each.number < first || each.number > settings_.last)
      continue;
    if (planned_.empty() || batch_bytes + each.size_bytes > max_batch_bytes
        || (each.offset == 0 && planned_.back().size() == max_batch_files)) {
      planned_.emplace_back();
      batch_bytes = 0;
    }
    planned_.back().push_back(each);
    batch_bytes += each.size_bytes;
  }
  if (!extents.empty())
    unplanned_ = last_in_folder(first) + 1;
  return !planned_.empty();
}

void segment_prefetcher::start_batches() {
  while (running_.size() < settings_.connections && (!planned_.empty() || plan_next_folder())) {
    const auto size_bytes = total_size(planned_.front());
    if (!running_.empty() && running_bytes_ + size_bytes > settings_.connections * max_batch_bytes)
      return;
    running_batch started{planned_.front().front().number, size_bytes, idle_target(), {}};
    started.result =
      std::async(std::launch::async, [&from = *started.target, wanted = planned_.front()] {
        try {
          return fetch_segments(from, wanted);
        } catch (const backup_damaged&) {
          return segment_bytes_map{};
        }
      });
    planned_.pop_front();
    running_.push_back(std::move(started));
    running_bytes_ += size_bytes;
  }
}

} // namespace troupe::ctl
