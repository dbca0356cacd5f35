#include "storage/mvcc/garbage_map.hpp"

#include <algorithm>
#include <utility>

namespace troupe::mvcc {

namespace {

/// The garbage that one sample stands for, on average.
constexpr std::uint64_t sample_bytes = std::uint64_t{256} << 10;
constexpr std::size_t max_sample_key_bytes = 256;

} // namespace

void garbage_map::add(std::span<const event> events) {
  for (const auto& each : events) {
    bytes_to_next_sample_ -= static_cast<std::int64_t>(each.replaced_bytes);
    while (bytes_to_next_sample_ < 0) {
      bytes_to_next_sample_ += static_cast<std::int64_t>(random_() % (2 * sample_bytes));
      const std::scoped_lock lock{mutex_};
      above_floor_.push_back({each.at.main, each.kv.key.substr(0, max_sample_key_bytes)});
    }
  }
}

void garbage_map::release(std::int64_t floor) {
  const std::scoped_lock lock{mutex_};
  for (; !above_floor_.empty() && above_floor_.front().obsolete_at <= floor;
       above_floor_.pop_front())
    below_floor_.push_back(std::move(above_floor_.front().key));
}

void garbage_map::clear(std::int64_t floor) {
  release(floor);
  below_floor_.clear();
}

// The sorted samples are divided into equal groups, and dense neighbours form one range.
std::vector<garbage_map::range> garbage_map::take_dense(std::int64_t floor,
                                                        const size_estimator& stored_bytes) {
  constexpr std::size_t min_group_samples = (std::uint64_t{32} << 20) / sample_bytes;
  constexpr std::size_t max_groups = 32;
  // Any rewrite takes all of L0 and of the level below, which can hold four times this much.
  constexpr std::uint64_t min_range_bytes = std::uint64_t{256} << 20;
  release(floor);
  std::ranges::sort(below_floor_);
  const std::span samples{below_floor_};
  const auto range_of = [&](std::size_t first, std::size_t end) -> range {
    // In `values`, a revision follows the key.
    const auto& last = samples[end - 1];
    return {samples[first], last + (last.size() < max_sample_key_bytes ? '\x01' : '\xff'),
            (end - first) * sample_bytes};
  };
  std::vector<range> dense;
  std::vector<std::string> kept;
  std::size_t run_begin = 0;
  // Ends the run of dense groups at `run_end`, and keeps the samples from there up to `next`.
  const auto end_run = [&](std::size_t run_end, std::size_t next) {
    if ((run_end - run_begin) * sample_bytes >= min_range_bytes)
      dense.push_back(range_of(std::exchange(run_begin, run_end), run_end));
    kept.append_range(samples.subspan(run_begin, next - run_begin));
    run_begin = next;
  };
  const auto groups = std::min(samples.size() / min_group_samples, max_groups);
  for (std::size_t group = 0; group < groups; ++group) {
    const auto first = samples.size() * group / groups;
    const auto end = samples.size() * (group + 1) / groups;
    // Within a run, the keys since the previous group are rewritten too.
    const auto keys = range_of(first > run_begin ? first - 1 : first, end);
    if (stored_bytes(keys.begin, keys.end) > keys.garbage_bytes * max_rewrite_ratio)
      end_run(first, end);
  }
  end_run(samples.size(), samples.size());
  below_floor_ = std::move(kept);
  return dense;
}

} // namespace troupe::mvcc
