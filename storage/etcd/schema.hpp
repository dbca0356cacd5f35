#pragma once

#include "messages/ids.hpp"
#include "storage/mvcc/source.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// The buckets and records of etcd's database. Users and roles are authpb.User and authpb.Role.
/// Decoders return nothing for malformed input; the views that they return point into it.
namespace troupe::etcd {

namespace bucket {

inline constexpr std::string_view alarm = "alarm";
inline constexpr std::string_view auth = "auth";
inline constexpr std::string_view roles = "authRoles";
inline constexpr std::string_view users = "authUsers";
inline constexpr std::string_view cluster = "cluster";
inline constexpr std::string_view key = "key";
inline constexpr std::string_view lease = "lease";
inline constexpr std::string_view members = "members";
inline constexpr std::string_view members_removed = "members_removed";
inline constexpr std::string_view meta = "meta";

/// In the order of their names.
inline constexpr std::string_view all[] = {alarm, auth,  roles,   users,           cluster,
                                           key,   lease, members, members_removed, meta};

} // namespace bucket

// Keys of the bucket `meta`.
inline constexpr std::string_view consistent_index_key = "consistent_index";
inline constexpr std::string_view finished_compaction_key = "finishedCompactRev";
inline constexpr std::string_view scheduled_compaction_key = "scheduledCompactRev";
inline constexpr std::string_view storage_version_key = "storageVersion";

// Keys of the bucket `auth`. The first has a value of one byte, 1 for on; the second, a number.
inline constexpr std::string_view auth_enabled_key = "authEnabled";
inline constexpr std::string_view auth_revision_key = "authRevision";

// Key of the bucket `cluster`.
inline constexpr std::string_view cluster_version_key = "clusterVersion";

/// 8 bytes, big-endian. Also the key of a lease.
std::string encode_number(std::uint64_t number);
std::optional<std::uint64_t> decode_number(std::string_view bytes);

/// A key of the bucket `key`, or the value of a compaction key.
struct revision_key {
  revision at;
  bool deletion = false;
};

std::string encode_revision(const revision_key& key);
std::optional<revision_key> decode_revision(std::string_view bytes);

/// Encodes an mvccpb.KeyValue exactly as etcd does. The record of a deletion has only the key.
std::string encode_key_value(const mvcc::key_value_view& kv);
std::optional<mvcc::key_value_view> decode_key_value(std::string_view bytes);

struct lease_record {
  lease_id id;
  std::int64_t ttl_seconds = 0;
  /// 0: the lease restarts with its whole TTL.
  std::int64_t remaining_ttl_seconds = 0;
};

std::string encode_lease(const lease_record& lease);
std::optional<lease_record> decode_lease(std::string_view bytes);

/// A key of the bucket `alarm`.
struct alarm_record {
  static constexpr std::uint64_t no_space = 1;
  static constexpr std::uint64_t corrupt = 2;

  member_id member;
  std::uint64_t type = 0;

  /// "NOSPACE", "CORRUPT", or the number of an unknown type.
  std::string type_name() const;
};

std::optional<alarm_record> decode_alarm(std::string_view bytes);

} // namespace troupe::etcd
