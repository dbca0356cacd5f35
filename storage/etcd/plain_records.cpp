#include "storage/etcd/plain_records.hpp"

#include "messages/proto/auth_record.pb.h"
#include "messages/proto/record.pb.h"
#include "storage/auth/auth_keys.hpp"
#include "storage/auth/auth_state.hpp"
#include "storage/mvcc/lease_key.hpp"

#include <algorithm>
#include <set>

namespace troupe::etcd {

namespace {

using storage::family;

void convert_leases(const database& from, const plain_record_sink& sink, import_report& report) {
  // etcd grants no longer lease.
  constexpr std::int64_t max_ttl_seconds = 9'000'000'000;
  const auto is_ttl = [](std::int64_t seconds) {
    return seconds >= 0 && seconds <= max_ttl_seconds;
  };
  for (auto records = from.pages().open(bucket::lease); records.next();) {
    const auto lease = decode_lease(records.value());
    if (!lease || lease->id == lease_id{}
        || records.key() != encode_number(static_cast<std::uint64_t>(lease->id.value))
        || !is_ttl(lease->ttl_seconds) || !is_ttl(lease->remaining_ttl_seconds))
      from.file().fail_damaged("cannot decode a lease");
    record::LeaseRecord converted;
    converted.set_id(lease->id.value);
    converted.set_ttl_seconds(std::max<std::int64_t>(lease->ttl_seconds, 1));
    converted.set_remaining_ttl_seconds(lease->remaining_ttl_seconds);
    sink(family::lease, mvcc::lease_key(lease->id), converted.SerializeAsString());
    report.leases.push_back(lease->id);
  }
}

/// Parses a user or role, which is stored under its name.
template <class Message>
Message parse_named(const database& from, const bbolt_reader::cursor& at, const std::string& what) {
  Message message;
  if (!message.ParseFromString(std::string{at.value()}) || message.name() != at.key())
    from.file().fail_damaged("cannot decode a " + what);
  message.DiscardUnknownFields();
  return message;
}

void convert_roles(const database& from, const plain_record_sink& sink, import_report& report) {
  for (auto records = from.pages().open(bucket::roles); records.next(); ++report.roles) {
    auto role = parse_named<authpb::Role>(from, records, "role");
    auto& grants = *role.mutable_keypermission();
    std::stable_sort(grants.pointer_begin(), grants.pointer_end(),
                     [](const auto* a, const auto* b) { return a->key() < b->key(); });
    sink(family::auth, std::string{auth::role_prefix} + role.name(), role.SerializeAsString());
  }
}

/// @returns whether the user `root` exists and has the role `root`.
bool convert_users(const database& from, const plain_record_sink& sink, import_report& report) {
  bool has_root = false;
  for (auto records = from.pages().open(bucket::users); records.next(); ++report.users) {
    record::UserRecord converted;
    auto& user = *converted.mutable_user() = parse_named<authpb::User>(from, records, "user");
    const std::set<std::string, std::less<>> roles{user.roles().begin(), user.roles().end()};
    user.mutable_roles()->Assign(roles.begin(), roles.end());
    user.mutable_options(); // A stored user always has them.
    // etcd does not record when a password changed, so only a JWT of the newest revision is safe.
    converted.set_password_revision(report.auth_revision);
    sink(family::auth, std::string{auth::user_prefix} + user.name(), converted.SerializeAsString());
    has_root = has_root || (user.name() == auth::root_user && roles.contains(auth::root_role));
  }
  return has_root;
}

void convert_auth(const database& from, const plain_record_sink& sink, import_report& report) {
  const auto enabled = from.find(bucket::auth, auth_enabled_key).value_or(std::string(1, '\0'));
  if (enabled.size() != 1 || static_cast<std::uint8_t>(enabled[0]) > 1)
    from.file().fail_damaged("cannot decode " + std::string{auth_enabled_key});
  report.auth_enabled = enabled[0] == 1;
  report.auth_revision =
    std::max<std::uint64_t>(from.find_number(bucket::auth, auth_revision_key), 1);
  convert_roles(from, sink, report);
  if (!convert_users(from, sink, report) && report.auth_enabled)
    from.file().fail_damaged("authentication is enabled, but there is no user root with the role "
                             "root");
  if (!report.auth_enabled && report.auth_revision == 1)
    return;
  record::AuthSettings settings;
  settings.set_enabled(report.auth_enabled);
  settings.set_revision(report.auth_revision);
  sink(family::auth, auth::settings_key, settings.SerializeAsString());
}

} // namespace

void convert_plain_records(const database& from, const plain_record_sink& sink,
                           import_report& report) {
  convert_leases(from, sink, report);
  convert_auth(from, sink, report);
}

} // namespace troupe::etcd
