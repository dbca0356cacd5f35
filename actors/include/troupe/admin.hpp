#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <troupe/kv.hpp>
#include <vector>

/// Requests for users, roles and maintenance. With authentication, most need the role `root`.
namespace troupe::kv {

// -- Users

struct add_user {
  using result = done;

  std::string name = {};
  /// Without one, the user can log in only with a certificate.
  std::optional<std::string> password = {};
};

struct remove_user {
  using result = done;

  std::string name = {};
};

struct change_password {
  using result = done;

  std::string user = {};
  std::string password = {};
};

struct list_users {
  using result = std::vector<std::string>;
};

/// Returns the roles of a user.
struct get_user {
  using result = std::vector<std::string>;

  std::string name = {};
};

struct grant_role {
  using result = done;

  std::string user = {};
  std::string role = {};
};

struct revoke_role {
  using result = done;

  std::string user = {};
  std::string role = {};
};

// -- Roles

enum class access : std::uint8_t { read, write, read_write };

struct permission {
  key_range keys = {};
  access allows = access::read;
};

struct add_role {
  using result = done;

  std::string name = {};
};

struct remove_role {
  using result = done;

  std::string name = {};
};

struct list_roles {
  using result = std::vector<std::string>;
};

struct get_role {
  using result = std::vector<permission>;

  std::string name = {};
};

/// Replaces the role's permission for the same range.
struct grant_permission {
  using result = done;

  std::string role = {};
  key_range keys = {};
  access allows = access::read;
};

struct revoke_permission {
  using result = done;

  std::string role = {};
  key_range keys = {};
};

// -- Authentication

/// Needs a user `root` that has the role `root`.
struct enable_auth {
  using result = done;
};

struct disable_auth {
  using result = done;
};

/// Needs etcd 3.5 or later.
struct is_auth_enabled {
  using result = bool;
};

// -- Maintenance

struct update_member {
  using result = done;

  member_id id = {};
  std::vector<std::string> peer_urls = {};
};

struct endpoint_status {
  member_id id = {};
  /// 0 if the member knows no leader.
  member_id leader = {};
  std::string version = {};
  std::int64_t revision = 0;
  std::int64_t database_bytes = 0;
  /// Alarms and other problems.
  std::vector<std::string> errors = {};
};

struct get_status {
  using result = endpoint_status;

  /// A position in `client_options::endpoints`.
  std::size_t endpoint = 0;
};

/// Frees the disk space of compacted history on one member. Give it a long timeout.
struct defragment {
  using result = done;

  /// A position in `client_options::endpoints`.
  std::size_t endpoint = 0;
};

enum class alarm_type : std::uint8_t { no_space = 1, corrupt };

struct alarm {
  member_id member = {};
  alarm_type type = alarm_type::no_space;
};

struct list_alarms {
  using result = std::vector<alarm>;
};

struct clear_alarm {
  using result = done;

  alarm which = {};
};

struct snapshot_part {
  subscription_id subscription = {};
  std::string bytes = {};
  /// The parts are a backup only once this one has arrived.
  bool is_last = false;
};

/// Subscribes to a backup of one member. Its parts, joined, are the file that `snapshot save` of
/// troupectl or etcdctl writes. It does not resume after a lost connection. After the last part it
/// ends with `error_code::canceled`.
struct snapshot {
  using update = snapshot_part;
};

} // namespace troupe::kv
