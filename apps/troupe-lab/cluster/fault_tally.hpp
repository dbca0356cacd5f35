#pragma once

#include "apps/troupe-lab/cluster/fault.hpp"

#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <string>
#include <vector>

namespace troupe::lab_cluster {

/// Counts the faults that hit something, for the verdict.
class fault_tally {
public:
  /// Returns how many of them hit something.
  std::size_t add(const std::vector<fault_outcome>& outcomes) {
    const auto before = total_;
    for (const auto& each : outcomes)
      if (each.is_hit) {
        ++hits_[each.kind];
        ++total_;
      }
    return total_ - before;
  }

  std::size_t total() const {
    return total_;
  }

  /// Returns two lines, which name every kind.
  std::string text() const {
    std::vector<std::string> hit;
    std::vector<std::string_view> missed;
    for (const auto& type : fault_types)
      if (const auto found = hits_.find(parse_kind(type.name)); found != hits_.end())
        hit.push_back(fmt::format("{} {}", type.name, found->second));
      else
        missed.push_back(type.name);
    return fmt::format("  hit: {}\n  never hit, so not tested: {}{}", fmt::join(hit, ", "),
                       fmt::join(missed, ", "), missed.empty() ? "none" : "");
  }

private:
  std::map<fault_kind, std::size_t> hits_;
  std::size_t total_ = 0;
};

} // namespace troupe::lab_cluster
