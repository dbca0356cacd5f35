#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::metrics {

/// Finds the heaviest names of a stream in fixed memory, by the Space-Saving algorithm. It holds
/// every name with more than 1/`capacity` of the total. Not thread-safe.
class space_saving {
public:
  static constexpr std::size_t capacity = 128;

  struct entry {
    std::string name;
    /// Since the name entered the table: a lower bound that is short by at most 1/`capacity` of
    /// the total. The usual upper bound would make a name that was seen once look heavy.
    std::uint64_t amount = 0;
  };

  void add(std::string_view name, std::uint64_t amount) {
    const auto tag = static_cast<char>(std::hash<std::string_view>{}(name));
    auto slot = tags_.find(tag);
    while (slot != std::string::npos && entries_[slot].name != name)
      slot = tags_.find(tag, slot + 1);
    if (slot == std::string::npos && tags_.size() == capacity) {
      slot = lightest_slot();
      tags_[slot] = tag;
      entries_[slot].name = name;
      entries_[slot].amount = 0;
    } else if (slot == std::string::npos) {
      slot = tags_.size();
      tags_.push_back(tag);
      bounds_.push_back(0);
      entries_.push_back({std::string{name}});
    }
    bounds_[slot] += amount;
    entries_[slot].amount += amount;
  }

  const std::vector<entry>& entries() const {
    return entries_;
  }

private:
  /// Bounds only grow, so one that equals the last minimum is still minimal.
  std::size_t lightest_slot() {
    auto found = std::find(bounds_.begin() + last_lightest_, bounds_.end(), last_minimum_);
    if (found == bounds_.end())
      found = std::ranges::min_element(bounds_);
    last_minimum_ = *found;
    last_lightest_ = found - bounds_.begin();
    return static_cast<std::size_t>(last_lightest_);
  }

  std::uint64_t last_minimum_ = 0;
  std::ptrdiff_t last_lightest_ = 0;
  // Parallel arrays keep the linear searches within a few cache lines.
  /// One byte of each name's hash.
  std::string tags_;
  /// Upper bounds: a name inherits the bound of the one that it replaces.
  std::vector<std::uint64_t> bounds_;
  std::vector<entry> entries_;
};

} // namespace troupe::metrics
