#pragma once

#include "messages/blob.hpp"
#include "messages/clock.hpp"
#include "messages/membership.hpp"

#include <optional>

namespace troupe::service {

/// What a member tells the others of itself.
struct announcement {
  member_id member;
  published_member what;
  /// As a command of the log.
  blob command;
};

/// This member among the others: sees to it that they have what it says of itself, and knows
/// whether it is a learner. Pure.
class own_member {
public:
  /// To be proposed whenever there is another leader, and from time to time until it is applied.
  /// Applying it twice does no harm.
  void announce(announcement what);

  void on(const members_applied& news);

  /// The command to propose to a leader that has not been heard of before; empty if there is none.
  std::optional<blob> for_new_leader() const;

  /// The command if it is time to propose it again; to be asked while a leader is known.
  std::optional<blob> on_tick(time_point now);

  /// The others have it, or there is nothing to tell them.
  bool is_announced() const {
    return !announcement_ || announced_;
  }

  /// The applied state has had attributes that this member published in this run or an earlier one.
  bool was_ever_announced() const {
    return ever_announced_;
  }

  /// By the applied configuration.
  bool is_learner() const {
    return is_learner_;
  }

private:
  std::optional<announcement> announcement_;
  /// It is applied.
  bool announced_ = false;
  bool ever_announced_ = false;
  /// When it was proposed last.
  time_point announced_at_ = time_point::min();
  bool is_learner_ = false;
};

} // namespace troupe::service
