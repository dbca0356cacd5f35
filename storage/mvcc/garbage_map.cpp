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
  // A rewrite takes whole files, so it must free about as much as one holds.
  constexpr std::size_t min_group_samples = (std::uint64_t{32} << 20) / sample_bytes;
  constexpr std::size_t max_groups = 32;
  release(floor);
  const auto groups = std::min(below_floor_.size() / min_group_samples, max_groups);
  if (groups == 0)
    return {};
  std::ranges::sort(below_floor_);
  std::vector<range> dense;
  std::vector<std::string> kept;
  std::span rest{below_floor_};
  bool follows_dense = false;
  for (auto left = groups; left > 0; --left) {
    const auto group = rest.first(rest.size() / left);
    rest = rest.subspan(group.size());
    // In `values`, a revision follows the key.
    auto end = group.back() + (group.back().size() < max_sample_key_bytes ? '\x01' : '\xff');
    const auto bytes = group.size() * sample_bytes;
    const auto& begin = follows_dense ? std::min(dense.back().end, group.front()) : group.front();
    const bool is_dense = stored_bytes(begin, end) <= bytes * max_rewrite_ratio;
    if (!is_dense)
      kept.append_range(group);
    else if (follows_dense)
      dense.back() = {dense.back().begin, std::move(end), dense.back().garbage_bytes + bytes};
    else
      dense.push_back({group.front(), std::move(end), bytes});
    follows_dense = is_dense;
  }
  below_floor_ = std::move(kept);
  return dense;
}

} // namespace troupe::mvcc
