#pragma once

#include "actors/lab/core/step_progress.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace troupe::lab::detail {

/// Numbers distinct tuples of integers from 0, in the order of insertion. Compares whole tuples, so
/// a hash collision loses nothing. Holds up to 2^31 of them.
class tuple_table {
public:
  using tuple = std::span<const std::uint32_t>;

  explicit tuple_table(std::size_t width) : width_{width} {}

  /// Returns the tuple's number, and whether it is new.
  std::pair<std::uint32_t, bool> insert(tuple key) {
    if (size_ >= slots_.size() / 4 * 3)
      grow();
    std::uint64_t mixed = 0;
    for (const auto word : key)
      mixed = (mixed ^ (mixed >> 29) ^ word) * 0x9e3779b97f4a7c15;
    const auto hash = static_cast<std::uint32_t>(mixed >> 32);
    auto at = wrap(hash);
    for (; slots_[at].number != vacant; at = wrap(at + 1))
      if (slots_[at].hash == hash && std::ranges::equal(key, (*this)[slots_[at].number]))
        return {slots_[at].number, false};
    slots_[at] = {hash, size_};
    words_.insert(words_.end(), key.begin(), key.end());
    return {size_++, true};
  }

  /// Valid until the next `insert`.
  tuple operator[](std::uint32_t number) const {
    return {words_.data() + (number * width_), width_};
  }

  std::uint32_t size() const {
    return size_;
  }

private:
  static constexpr std::uint32_t vacant = ~0U;
  /// Moving gigabytes is not a hang.
  static constexpr unsigned growth_timeouts = 1000;

  struct slot {
    std::uint32_t hash = 0;
    std::uint32_t number = vacant;
  };

  std::size_t wrap(std::size_t position) const {
    return position & (slots_.size() - 1);
  }

  void grow() {
    step_progress::begin_step(growth_timeouts);
    const auto capacity = std::max<std::size_t>(64, 2 * slots_.size());
    words_.reserve(capacity / 4 * 3 * width_);
    for (const auto moved : std::exchange(slots_, std::vector<slot>(capacity))) {
      if (moved.number == vacant)
        continue;
      auto at = wrap(moved.hash);
      while (slots_[at].number != vacant)
        at = wrap(at + 1);
      slots_[at] = moved;
    }
  }

  std::size_t width_;
  std::uint32_t size_ = 0;
  std::vector<std::uint32_t> words_;
  std::vector<slot> slots_;
};

} // namespace troupe::lab::detail
