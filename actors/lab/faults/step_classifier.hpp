#pragma once

#include "actors/lab/core/fault_strategy.hpp"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>
#include <utility>

namespace troupe::lab::detail {

/// The ways in which a step can be notable, as bits.
namespace step_trait {

constexpr unsigned note = 1U << 0;
constexpr unsigned write = 1U << 1;
constexpr unsigned send = 1U << 2;
constexpr unsigned broadcast = 1U << 3;
/// It handles a message, and not a timer.
constexpr unsigned reaction = 1U << 4;
/// It receives or sends a type of message that is rare in this run.
constexpr unsigned rare = 1U << 5;
/// A broadcast of another type than the node's previous one, which suggests a new role or phase.
constexpr unsigned new_phase = 1U << 6;
/// A broadcast by a node that has received a message since its previous one.
constexpr unsigned next_round = 1U << 7;

} // namespace step_trait

/// Finds the notable steps of one run.
class step_classifier {
public:
  /// Returns the `step_trait`s of the next step.
  unsigned classify(node_id node, const step_summary& step) {
    auto& last = last_broadcast_[node];
    // A timer or an actor per peer spreads a broadcast over several steps.
    if (step.sender == 0)
      last.receivers_since |= step.receivers;
    const bool broadcasts =
      std::popcount(step.sender == 0 ? last.receivers_since : step.receivers) > 1;
    if (broadcasts)
      last.receivers_since = 0;
    const bool receives_rare = count_is_rare(step.received);
    const bool sends_rare = count_is_rare(step.sent);
    last.is_answered = last.is_answered || step.sender != 0;
    const bool continues = broadcasts && std::exchange(last.is_answered, false);
    const bool is_new = broadcasts && std::exchange(last.type, step.sent) != step.sent;
    return (step.noted ? step_trait::note : 0) | (step.wrote ? step_trait::write : 0)
           | (step.sent != 0 ? step_trait::send : 0) | (broadcasts ? step_trait::broadcast : 0)
           | (step.sender != 0 ? step_trait::reaction : 0)
           | (receives_rare || sends_rare ? step_trait::rare : 0)
           | (is_new ? step_trait::new_phase : 0) | (continues ? step_trait::next_round : 0);
  }

private:
  struct past_broadcast {
    std::uint64_t type = 0;
    std::uint64_t receivers_since = 0;
    bool is_answered = false;
  };

  /// A type is rare at first, and while it is less than half as frequent as the most frequent one.
  bool count_is_rare(std::uint64_t type) {
    if (type == 0)
      return false;
    const auto count = ++counts_[type];
    highest_count_ = std::max(highest_count_, count);
    return count <= 8 || 2 * count < highest_count_;
  }

  std::map<std::uint64_t, std::uint64_t> counts_;
  std::uint64_t highest_count_ = 0;
  std::map<node_id, past_broadcast> last_broadcast_;
};

} // namespace troupe::lab::detail
