#pragma once

#include "messages/rpc_method.hpp"

#include <cstdint>
#include <span>

namespace troupe::service {

/// Where a call is carried out.
enum class rpc_path : std::uint8_t {
  /// Checked, then appended to the log; answered by the applier.
  proposal,
  /// Checked, then a change of the configuration, which the leader judges; answered by the applier.
  membership,
  /// Asked of the leader role, by whoever leads.
  transfer,
  /// Read or proposal, by what the request holds.
  either,
  /// Answered from a snapshot, after a read-index round unless the request is serializable.
  read,
  /// Answered from a snapshot at once: it describes this member.
  local_read,
  /// Handed to the store keeper, which answers when it is done.
  defragment,
  /// Handed to the watch service, message by message.
  watch,
  /// Handed to the lease manager: what it alone knows.
  lease,
  /// Handed to the recipes (locks, elections, relayed renewals), which are clients of this service.
  recipe,
  /// Answered at once, from the member's health.
  health,
  /// Answered by the edge itself.
  edge,
  /// A login, or a change of users or roles: through bcrypt if need be, then appended to the log.
  auth,
  /// Answered from the auth state, after a read-index round.
  watch_check,
  /// Handed to the HTTP pages actor, which gathers the reports of all members.
  diagnostics,
};

/// What a caller needs while auth is on.
enum class rpc_guard : std::uint8_t {
  nothing,
  /// No credentials, or valid ones.
  optional_user,
  /// A valid token or certificate. Alarm needs root unless it only lists; UserGet and RoleGet need
  /// root unless callers ask about themselves.
  valid_user,
  /// That, and permissions for the keys that the request touches, which are checked where it runs.
  key_permission,
  /// The service that takes the call checks each message, or makes calls with the same credentials.
  per_message,
  root,
  /// The role `root` or `v2`. It is checked again where the request runs.
  v2_role,
};

/// Everything that is decided about a method before its request is looked at.
struct rpc_rule {
  rpc_method method;
  rpc_path path;
  rpc_guard guard;
  /// With `hasleader` metadata it waits briefly for a leader, and is refused if there is none.
  bool leader_matters;
  /// Refused while a NOSPACE alarm is raised; of transactions those that can put.
  bool quota;
};

/// One row per method that clients can call, in the order of `rpc_method`.
std::span<const rpc_rule> rpc_table();

const rpc_rule& rule_of(rpc_method method);

} // namespace troupe::service
