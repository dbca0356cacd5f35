#include "storage/etcd/backup_converter.hpp"

#include "messages/proto/auth_record.pb.h"
#include "messages/proto/record.pb.h"
#include "storage/auth/auth_keys.hpp"
#include "storage/auth/auth_state.hpp"
#include "storage/etcd/bbolt_format.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/quota/quota_store.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <map>
#include <optional>

namespace troupe::etcd {

namespace {

/// etcd grants no longer lease, and its expiry time would overflow.
constexpr std::int64_t max_lease_ttl_seconds = 9'000'000'000;
// Prefixes of keys in the families `meta` and `v2` (storage/format.md).
constexpr std::string_view alarm_prefix = "alarm/";
constexpr std::string_view v2_node_prefix = "n";

/// etcd's bucket `key` is ordered by revision, so it is written in three parts:
/// 1. The versions below the floor (the compaction revision). The backup orders them by key, and
///    has no sub-revisions for them, so they are sorted and numbered anew.
/// 2. The events at the floor, whose values the backup has among those versions.
/// 3. The events above the floor.
class backup_converter {
public:
  backup_converter(backup::backup_reader& from, bbolt_writer& to, const conversion_options& options)
      : from_(from), to_(to), options_(options), floor_(from.about().compacted) {}

  backup_summary run() {
    for (backup::record one; from_.next(one);)
      take(one);
    finish_floor();
    write_markers(INT64_MAX);
    write_auth_settings();
    if (floor_ >= 0)
      for (const auto key : {finished_compaction_key, scheduled_compaction_key})
        to_.put(bucket::meta, key, encode_revision({.at = {floor_, 0}}));
    return summary_;
  }

private:
  void take(const backup::record& one) {
    switch (one.of) {
    case backup::section::lease:
      return take_lease(one);
    case backup::section::auth:
      return take_auth(one);
    case backup::section::meta:
      return take_meta(one);
    case backup::section::v2:
      summary_.v2_nodes += one.key.starts_with(v2_node_prefix) ? 1 : 0;
      return;
    case backup::section::data:
      return take_version(one);
    case backup::section::events:
      return take_event(one);
    case backup::section::member:
    case backup::section::end:
      return;
    }
  }

  void take_lease(const backup::record& one) {
    // etcd finds the keys of a lease in their records.
    if (mvcc::is_attachment(one.key))
      return;
    const auto id = mvcc::lease_of_key(one.key);
    const auto ttl = parse<record::LeaseRecord>(one.value, "a lease").ttl_seconds();
    if (!id || id->value == 0 || ttl > max_lease_ttl_seconds)
      fail_damaged("a lease has an invalid id or TTL");
    // The remaining TTL is left out. Unless lease checkpoints are enabled, etcd never clears it,
    // and every keep-alive would then extend the lease only by that remainder.
    to_.put(bucket::lease, encode_number(static_cast<std::uint64_t>(id->value)),
            encode_lease({.id = *id, .ttl_seconds = ttl}));
    ++summary_.leases;
  }

  void take_auth(const backup::record& one) {
    if (one.key == auth::settings_key) {
      const auto settings = parse<record::AuthSettings>(one.value, "the auth settings");
      summary_.auth_enabled = settings.enabled();
      summary_.auth_revision = settings.revision();
    } else if (one.key.starts_with(auth::role_prefix)) {
      const auto role = parse<authpb::Role>(one.value, "a role");
      check_name("role", role.name(), one.key.substr(auth::role_prefix.size()));
      to_.put(bucket::roles, role.name(), role.SerializeAsString());
      ++summary_.roles;
    } else if (one.key.starts_with(auth::user_prefix)) {
      const auto stored = parse<record::UserRecord>(one.value, "a user");
      const auto& user = stored.user();
      check_name("user", user.name(), one.key.substr(auth::user_prefix.size()));
      if (user.name() == auth::root_user)
        has_root_ = std::ranges::count(user.roles(), auth::root_role) > 0;
      to_.put(bucket::users, user.name(), user.SerializeAsString());
      ++summary_.users;
    } else if (one.key.starts_with(quota::record_prefix)) {
      ++summary_.quotas;
    } else {
      fail_damaged("unknown record among the users and roles");
    }
  }

  void check_name(const std::string& kind, std::string_view name, std::string_view key) const {
    if (name.empty() || name != key)
      fail_damaged("a " + kind + " is stored under another name");
    if (name.size() > bbolt::max_key_bytes)
      refuse("a " + kind + " has a name of " + std::to_string(name.size())
             + " bytes, and etcd allows " + std::to_string(bbolt::max_key_bytes) + "; delete that "
             + kind + " and take a new backup");
  }

  void write_auth_settings() {
    if (summary_.auth_enabled && !has_root_)
      refuse("authentication is enabled, but there is no user root with the role root");
    to_.put(bucket::auth, auth_enabled_key, std::string(1, summary_.auth_enabled ? '\1' : '\0'));
    to_.put(bucket::auth, auth_revision_key, encode_number(summary_.auth_revision));
  }

  void take_meta(const backup::record& one) {
    if (one.key == mvcc::skipped_key)
      skipped_ = mvcc::skipped_revisions::decode(one.value);
    if (!one.key.starts_with(alarm_prefix))
      return;
    const auto alarm = parse<record::AlarmRecord>(one.value, "an alarm");
    summary_.alarms.push_back({{alarm.member_id()}, static_cast<std::uint64_t>(alarm.alarm())});
  }

  void take_version(const backup::record& one) {
    const auto kv = decode_put(one.key, one.value);
    if (kv.mod_revision > floor_)
      fail_damaged("a key in the base state is newer than the compaction revision");
    ++summary_.keys;
    if (kv.mod_revision == floor_) {
      at_floor_.emplace(one.key, encode_key_value(kv));
      return;
    }
    if (!below_floor_)
      below_floor_.emplace(options_.sort_directory, options_.sort_buffer_bytes);
    // The count keeps the versions of one revision distinct, and in key order.
    const mvcc::event_key order{{kv.mod_revision, static_cast<std::int64_t>(summary_.keys)}};
    const auto value = encode_key_value(kv);
    below_floor_->add(order.view(), value);
    below_floor_bytes_ += value.size();
  }

  void take_event(const backup::record& one) {
    using enum mvcc::event_record::type;
    const auto at = mvcc::decode_event_key(one.key);
    const auto event = mvcc::decode_event(one.value);
    if (at.main <= 0 || at.main < floor_ || at.main > from_.about().revision)
      fail_damaged("an event is outside the revision range of the backup");
    summary_.has_stamps |= !event.stamp.empty();
    write_below_floor();
    if (at.main > floor_) {
      finish_floor();
      write_markers(at.main);
      ++summary_.changes;
      summary_.keys += event.kind == create ? 1 : 0;
      summary_.keys -= event.kind == deletion ? 1 : 0;
    }
    if (event.kind == deletion)
      return write_record({at, true}, encode_key_value({.key = event.key}));
    if (at.main == floor_ && event.replaced.empty()) {
      const auto version = at_floor_.extract(std::string{event.key});
      if (version.empty())
        fail_damaged("a put at the compaction revision has no value");
      return write_record({at}, version.mapped());
    }
    const auto kv = decode_put(event.key, event.replaced.empty() ? one.version : event.replaced);
    if (kv.mod_revision != at.main)
      fail_damaged("a put event has the value of another revision");
    write_record({at}, encode_key_value(kv));
  }

  void write_below_floor() {
    if (!below_floor_)
      return;
    std::uint64_t done = 0;
    below_floor_->visit([&](std::string_view key, std::string_view value) {
      write_next(mvcc::decode_event_key(key).main, value);
      done += value.size();
      if (options_.on_sorted)
        options_.on_sorted(done, below_floor_bytes_);
    });
    below_floor_.reset();
  }

  /// Writes what is left up to the floor. A version at the floor has no event if a restore has
  /// dropped the events.
  void finish_floor() {
    write_below_floor();
    for (const auto& [key, value] : at_floor_)
      write_next(floor_, value);
    at_floor_.clear();
  }

  /// Ends each range of skipped revisions with an empty record, as etcd's restore does.
  void write_markers(std::int64_t before) {
    for (const auto [after, resumed] : skipped_.ranges())
      if (resumed > std::max(floor_, last_.main) && resumed < before)
        write_next(resumed, {});
  }

  /// Writes a put with the next sub-revision of `main`.
  void write_next(std::int64_t main, std::string_view value) {
    write_record({.at = {main, main == last_.main ? last_.sub + 1 : 0}}, value);
  }

  void write_record(const revision_key& key, std::string_view value) {
    to_.put(bucket::key, encode_revision(key), value);
    last_ = key.at;
  }

  mvcc::key_value_view decode_put(std::string_view key, std::string_view version) {
    if (version.empty())
      fail_damaged("a put has no value");
    mvcc::key_head head;
    const auto value = version.substr(mvcc::decode_head(version, head));
    if (head.create_revision <= 0 || head.create_revision > head.mod_revision || head.version <= 0)
      fail_damaged("a key has an invalid create revision or version");
    summary_.has_stamps |= !mvcc::stamp_of_version(version).empty();
    summary_.largest_put_bytes =
      std::max<std::uint64_t>(summary_.largest_put_bytes, key.size() + value.size());
    return {key, value, head.create_revision, head.mod_revision, head.version, head.lease};
  }

  template <class Message>
  Message parse(std::string_view bytes, const std::string& what) const {
    Message message;
    if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      fail_damaged("cannot decode " + what);
    return message;
  }

  [[noreturn]] void fail_damaged(const std::string& what) const {
    backup::refuse_damaged(from_.file(), what);
  }

  [[noreturn]] void refuse(const std::string& why) const {
    throw storage::storage_error{errc::data_foreign,
                                 from_.file() + ": cannot convert the backup for etcd: " + why};
  }

  backup::backup_reader& from_;
  bbolt_writer& to_;
  const conversion_options& options_;
  const std::int64_t floor_;
  backup_summary summary_;
  bool has_root_ = false;
  mvcc::skipped_revisions skipped_;
  /// Encoded KeyValues, by revision.
  std::optional<record_sorter> below_floor_;
  std::uint64_t below_floor_bytes_ = 0;
  /// Encoded KeyValues, by key. Bounded by the puts of one transaction.
  std::map<std::string, std::string> at_floor_;
  /// Of the last record in the bucket `key`.
  revision last_{0, 0};
};

} // namespace

backup_summary convert_backup(backup::backup_reader& from, bbolt_writer& to,
                              const conversion_options& options) {
  return backup_converter{from, to, options}.run();
}

} // namespace troupe::etcd
