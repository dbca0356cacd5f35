#pragma once

#include "actors/api/service/own_member.hpp"
#include "actors/api/service/service_limits.hpp"
#include "actors/auth/authenticator.hpp"
#include "messages/alarms.hpp"
#include "messages/features.hpp"
#include "messages/health.hpp"
#include "messages/rpc_table.hpp"
#include "messages/service.hpp"
#include "storage/auth/auth_state.hpp"
#include "storage/requests/catch_up.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace troupe::service {

/// The state of this member as last reported to the service, and the checks of a new call that
/// depend only on it. Only `service_core` changes it.
struct member_view {
  member_view(service_limits settings, catch_up progress)
      : limits(std::move(settings)), replay(progress), callers(limits.tokens) {}

  bool has_leader() const {
    return raft.leader != member_id{};
  }

  /// Whether this member was added to a running cluster and has not caught up with it yet.
  bool is_joining() const {
    return limits.joined && !own.was_ever_announced();
  }

  time_point read_deadline(const call_event& call, time_point start) const {
    return std::min(call.deadline, start + limits.request_timeout);
  }

  /// Whether the caller requires a leader and this member knows none.
  bool lacks_leader(const call_event& call) const;
  /// Whether the method needs a higher cluster feature level.
  bool is_below_level(const call_event& call) const;
  /// Returns why this member cannot serve a new call of this method, or errc::none. Reads and
  /// commands are checked later, when their requests have been parsed.
  errc check_health(const call_event& call) const;
  errc check_guard(rpc_guard guard, const caller& sender) const;
  /// Whether the call must wait for a read index before its caller is checked.
  bool needs_current_state(const call_event& call) const;

  service_limits limits;
  catch_up replay;
  auth::authenticator callers;
  raft_status raft;
  member_health health;
  feature_status features;
  own_member own;
  /// These three are as of the last applied entry.
  members_applied members;
  raised_alarms alarms;
  auth::auth_state_ptr auth_state = std::make_shared<const auth::auth_state>();
  /// See `applied::has_space_reserve`.
  bool has_space_reserve = false;
  /// The time of the latest input that had one.
  time_point now;
  /// The wall clock at the latest call or tick.
  std::int64_t unix_ms = 0;
};

} // namespace troupe::service
