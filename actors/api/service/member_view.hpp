#pragma once

#include "actors/api/service/own_member.hpp"
#include "actors/api/service/service_limits.hpp"
#include "actors/auth/authenticator.hpp"
#include "messages/alarms.hpp"
#include "messages/feature_level.hpp"
#include "messages/health.hpp"
#include "messages/rpc_table.hpp"
#include "messages/service.hpp"
#include "storage/auth/auth_state.hpp"
#include "storage/requests/catch_up.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

namespace troupe::service {

/// How far a member has caught up since it started or installed a snapshot.
enum class catch_up_stage : std::uint8_t {
  /// It was added to a running cluster, and its state may be from any time in the past.
  joining,
  /// Its state may be older than what it has served before.
  replaying,
  /// It may serve serializable reads, but can lack whatever was committed while it was down.
  replayed,
  /// It has applied the attributes that it published in this run, and so every earlier entry. It
  /// can still lag, as any follower can; only a read index rules that out.
  caught_up,
};

/// The state of this member as last reported to the service, and the checks of a new call that
/// depend only on it. Only `service_core` changes it.
struct member_view {
  member_view(service_limits settings, catch_up progress)
      : limits(std::move(settings)), replay(progress), callers(limits.tokens) {}

  bool has_leader() const {
    return raft.leader != member_id{};
  }

  /// A client's write needs a leader, and a store at the floor of the feature levels.
  bool can_propose() const {
    return has_leader() && feature_level >= minimum_feature_level;
  }

  catch_up_stage stage() const {
    if (limits.joined && !own.was_ever_announced())
      return catch_up_stage::joining;
    if (!replay.done())
      return catch_up_stage::replaying;
    return own.is_announced() ? catch_up_stage::caught_up : catch_up_stage::replayed;
  }

  time_point read_deadline(const call_event& call, time_point start) const {
    return std::min(call.deadline, start + limits.request_timeout);
  }

  /// Whether the caller requires a leader and this member knows none.
  bool lacks_leader(const call_event& call) const;
  /// Returns why this member cannot serve a new call of this method, or errc::none. Reads and
  /// commands are checked later, when their requests have been parsed.
  errc check_health(const call_event& call) const;
  errc check_guard(rpc_guard guard, const caller& sender) const;
  /// Whether the call must wait for a read index before its caller is checked.
  bool needs_current_state(const call_event& call) const;
  /// Whether the caller's token may be from a login that this member has not applied yet.
  bool may_lack_login(const caller& sender) const;

  service_limits limits;
  catch_up replay;
  auth::authenticator callers;
  raft_status raft;
  member_health health;
  std::uint32_t feature_level = minimum_feature_level;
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
