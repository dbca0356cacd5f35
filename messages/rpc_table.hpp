#pragma once

#include "messages/rpc_method.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace troupe {

enum class rpc_streams : std::uint8_t { unary, server_stream, bidi_stream };

/// The part of a member that executes a call.
enum class rpc_path : std::uint8_t {
  /// Checked, then appended to the log; answered by the applier.
  proposal,
  /// Checked, then a change of the configuration, which the leader judges; answered by the applier.
  membership,
  /// A leadership transfer, which only the leader accepts.
  transfer,
  /// A read or a proposal, depending on the request.
  either,
  /// Answered from a snapshot, after a read-index round unless the request is serializable.
  /// It moves to the reader of long reads if it visits many keys.
  read,
  /// A read that always runs on the reader of long reads, because the keys that it visits do not
  /// show its cost: a listing steps over deleted keys, and a page of changes seeks on the disk.
  long_read,
  /// A long read whose memory does not grow with the keys that it visits. It has a queue of its
  /// own, so that the other reads of its connection do not wait for it.
  scan,
  /// A read that waits in the hash queue. Only its client's deadline limits the wait.
  hash,
  /// Answered from a snapshot at once: it describes this member.
  local_read,
  /// Handed to the store keeper, which answers when it is done.
  defragment,
  /// Handed to the watch service, message by message.
  watch,
  /// Handed to the lease manager.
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

constexpr bool is_read_path(rpc_path path) {
  return path >= rpc_path::read && path <= rpc_path::hash;
}

/// The credentials that a caller needs while auth is enabled.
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

/// The most that a call can do to the data, whatever its request is.
enum class rpc_effect : std::uint8_t {
  /// Changes no data. Authenticate counts, because an unused token has no effect.
  reads,
  /// A second execution changes nothing more.
  idempotent,
  writes,
  /// Writes, and is refused during a NOSPACE alarm if its request can add data.
  adds_data,
};

/// How a call ends. From `endless` on, each value includes the one before it.
enum class rpc_duration : std::uint8_t {
  /// Runs to its end or its deadline.
  bounded,
  /// A long read, which its reader stops when the client cancels.
  cancellable,
  /// Waits for the reports of other members, so its latency is not measured.
  polls,
  /// May last until a client ends it, so a shutdown does not wait for it.
  endless,
  /// Clients reopen the stream and continue where it ended.
  resumable,
  /// As in etcd, a client that stops reading has no timeout. It can still be evicted.
  subscription,
};

/// The use of require-leader (`hasleader`) metadata.
enum class rpc_leader : std::uint8_t {
  /// The member ignores it.
  leaderless,
  /// With it, the call waits briefly for a leader, and is refused if there is none.
  leader_optional,
  /// The same, and the client library sets it, except on reads that it knows to be serializable.
  leader_required,
};

/// The members that serve a call. Learners refuse the others.
enum class rpc_members : std::uint8_t { voters, any_member, any_if_serializable };

/// The window that limits a relay's concurrent upstream calls. A KV call in `points` moves to
/// `lists` if its response can hold many keys.
enum class rpc_window : std::uint8_t { no_window, points, lists, transfers, logins };

/// The location of the key under which a call's load is counted: a field number of the request, or
/// a nested message.
enum class rpc_key : std::uint8_t { no_key, key_in_1, key_in_2, txn_key, watch_key };

/// A row of the RPC table: the rules of a method that do not depend on its request. No column may
/// have a default value, so that an incomplete row does not compile.
struct rpc_rule {
  rpc_method method;
  std::string_view service;
  std::string_view name;
  rpc_streams streams;
  /// The paths below `/v3/` on the JSON gateway. Unused ones are empty.
  std::array<std::string_view, 2> routes;
  rpc_path path;
  rpc_guard guard;
  rpc_effect effect;
  rpc_duration duration;
  rpc_leader leader;
  rpc_members members;
  rpc_window window;
  rpc_key key;
};

/// The methods that clients can call precede the internal ones in `rpc_method`.
inline constexpr auto public_method_count = static_cast<std::size_t>(rpc_method::v2_read);

/// One row per method that clients can call, in the order of `rpc_method`.
std::span<const rpc_rule> rpc_table();

const rpc_rule& rule_of(rpc_method method);

inline bool never_writes(rpc_method method) {
  return rule_of(method).effect == rpc_effect::reads;
}

/// Whether a second execution of a unary call could change data again. clientv3 repeats any unary
/// call after CANCELED and DEADLINE_EXCEEDED, so once it has started it must not end with either.
inline bool is_at_most_once(rpc_method method) {
  const auto& rule = rule_of(method);
  return rule.streams == rpc_streams::unary && rule.effect >= rpc_effect::writes;
}

/// False for streams, and for calls that wait by design.
inline bool has_latency(rpc_method method) {
  const auto& rule = rule_of(method);
  return rule.streams == rpc_streams::unary && rule.duration <= rpc_duration::cancellable;
}

inline bool is_endless(rpc_method method) {
  return rule_of(method).duration >= rpc_duration::endless;
}

inline bool is_resumable(rpc_method method) {
  return rule_of(method).duration >= rpc_duration::resumable;
}

inline bool is_subscription(rpc_method method) {
  return rule_of(method).duration == rpc_duration::subscription;
}

} // namespace troupe
