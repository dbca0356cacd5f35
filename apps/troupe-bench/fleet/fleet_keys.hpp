#pragma once

#include "apps/troupe-bench/options/key_space.hpp"
#include "apps/troupe-bench/options/settings.hpp"
#include "storage/mvcc/key_range.hpp"

namespace troupe::bench {

/// Numbers the ranges that a fleet watches. An even range is one key, and an odd one is a prefix
/// with two keys. The busy ranges come first and are shared. Each quiet range has one watch.
class fleet_keys {
public:
  static constexpr std::uint64_t busy_ranges = 100;
  /// The value of the last write to every key. A watch that has received it is current.
  static constexpr std::string_view marker = "marker";

  explicit fleet_keys(const settings& chosen)
      : space_{chosen.prefix + "watched/", 16, chosen.seed},
        quiet_ranges_{chosen.clients * chosen.quiet_watches} {}

  std::uint64_t quiet_ranges() const {
    return quiet_ranges_;
  }

  std::uint64_t ranges() const {
    return busy_ranges + quiet_ranges_;
  }

  std::string start_of(std::uint64_t range) const {
    return space_.key(range);
  }

  std::string end_of(std::uint64_t range) const {
    return range % 2 == 0 ? std::string{} : mvcc::prefix_end(start_of(range));
  }

  std::vector<std::string> keys_of(std::uint64_t range) const {
    const auto start = start_of(range);
    return range % 2 == 0 ? std::vector{start} : std::vector{start + "/a", start + "/b"};
  }

  /// Returns a value for a watched key, other than the marker.
  std::string value(std::uint64_t number) const {
    return space_.value(number, 256);
  }

private:
  key_space space_;
  std::uint64_t quiet_ranges_;
};

} // namespace troupe::bench
