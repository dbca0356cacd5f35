#include "messages/proto/auth_record.pb.h"
#include "messages/proto/record.pb.h"
#include "storage/etcd/bbolt_reader.hpp"
#include "storage/etcd/export_snapshot.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/record.hpp"
#include "test/storage/backup_file.hpp"
#include "test/storage/engine_machine.hpp"
#include "test/storage/store_model.hpp"

#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <random>

namespace troupe::etcd {
namespace {

class export_test : public testing::Test {
protected:
  using family = storage::family;
  using records = std::map<std::string, std::string>;

  export_test() {
    std::filesystem::create_directory(directory);
  }

  /// Commits one transaction. "-k" deletes the key k; anything else is a key to put.
  void change(const std::vector<std::string>& operations, const std::string& value = "v") {
    auto txn = store->begin();
    model.begin();
    for (const auto& key : operations) {
      if (key.starts_with('-')) {
        txn->delete_range(mvcc::key_range::of(key.substr(1), {}));
        model.delete_range(mvcc::key_range::of(key.substr(1), {}));
      } else {
        txn->put(key, value, {}, false);
        model.put(key, value, {});
      }
    }
    txn.reset();
    commit();
  }

  void commit() {
    store->commit({{1}, {++applied}});
  }

  void save(const std::string& bytes) const {
    std::ofstream{backup_path, std::ios::binary} << bytes;
  }

  std::string backup_bytes() {
    commit();
    return backup::take_backup(store->pin(), 300);
  }

  export_report convert(const export_options& options = {}) {
    save(backup_bytes());
    std::filesystem::remove(snapshot_path);
    return export_snapshot(backup_path, snapshot_path, options);
  }

  /// Converts the saved backup, which must fail and leave nothing. @returns the error.
  std::string refusal() const {
    try {
      export_snapshot(backup_path, snapshot_path);
    } catch (const storage::storage_error& error) {
      EXPECT_TRUE(std::filesystem::is_empty(directory));
      return error.what();
    }
    ADD_FAILURE() << "the conversion succeeded";
    return {};
  }

  records bucket_of(std::string_view name) const {
    const bbolt_reader reader{snapshot_path};
    records found;
    for (auto cursor = reader.open(name); cursor.next();)
      found.emplace(cursor.key(), cursor.value());
    return found;
  }

  /// The bucket `key` in the form "2.0 a, 3.0 -a".
  std::string history() const {
    std::string text;
    for (const auto& [key, value] : bucket_of(bucket::key)) {
      const auto [at, deletion] = decode_revision(key).value();
      text += (text.empty() ? "" : ", ") + std::to_string(at.main) + "." + std::to_string(at.sub)
              + (deletion ? " -" : " ") + std::string{decode_key_value(value).value().key};
    }
    return text;
  }

  void put_user(const std::string& name, const std::vector<std::string>& roles) {
    record::UserRecord user;
    user.mutable_user()->set_name(name);
    user.mutable_user()->mutable_roles()->Add(roles.begin(), roles.end());
    store->put(family::auth, "user/" + name, user.SerializeAsString());
  }

  void put_lease(std::int64_t id, std::int64_t ttl_seconds) {
    record::LeaseRecord lease;
    lease.set_id(id);
    lease.set_ttl_seconds(ttl_seconds);
    lease.set_remaining_ttl_seconds(3);
    store->put(family::lease, mvcc::lease_key({id}), lease.SerializeAsString());
  }

  storage::rocksdb_machine machine; // for its directory
  const std::string backup_path = machine.path("backup");
  const std::string directory = machine.path("output");
  const std::string snapshot_path = directory + "/snapshot";
  storage::memory_engine engine;
  std::unique_ptr<mvcc::store> store = std::make_unique<mvcc::store>(engine);
  mvcc::store_model model;
  std::uint64_t applied = 0;
};

TEST_F(export_test, writes_all_buckets_and_no_version_or_compaction_keys_for_new_store) {
  convert();
  EXPECT_THAT(bbolt_reader{snapshot_path}.bucket_names(), testing::ElementsAreArray(bucket::all));
  for (const auto name : bucket::all)
    EXPECT_EQ(bucket_of(name).empty(), name != bucket::auth) << name;
  EXPECT_EQ(bucket_of(bucket::auth).at("authRevision"), encode_number(1));
}

TEST_F(export_test, renumbers_versions_below_compaction_and_keeps_sub_revisions_from_there) {
  change({"z", "d", "y"});
  change({"c", "old"});
  change({"x", "-old", "tmp", "-tmp", "b"});
  change({"w", "-w", "w", "a"});
  store->compact(4);
  const auto report = convert();
  EXPECT_EQ(history(), "2.0 d, 2.1 y, 2.2 z, 3.0 c, 4.0 x, 4.1 -old, 4.2 tmp, 4.3 -tmp, 4.4 b, "
                       "5.0 w, 5.1 -w, 5.2 w, 5.3 a");
  const auto floor = encode_revision({.at = {4, 0}});
  EXPECT_EQ(bucket_of(bucket::meta),
            (records{{"finishedCompactRev", floor}, {"scheduledCompactRev", floor}}));
  EXPECT_EQ(report.content.keys, 8U);
  EXPECT_EQ(report.content.changes, 4U);
}

TEST_F(export_test, keeps_versions_whose_events_a_restore_dropped) {
  change({"c"});
  change({"b", "a"});
  const auto original = backup_bytes();
  for (const std::int64_t bump : {0, 1000}) {
    backup::backup_reader reader{"backup", backup::source_of(original)};
    storage::memory_engine restored;
    backup::restore_state(reader, restored, {.bump_revision = bump, .mark_compacted = true});
    const mvcc::store reopened{restored};
    save(backup::take_backup(reopened.pin(), 300));
    std::filesystem::remove(snapshot_path);
    EXPECT_EQ(export_snapshot(backup_path, snapshot_path).source.revision, 3 + bump);
    EXPECT_EQ(history(), "2.0 c, 3.0 a, 3.1 b");
  }
}

TEST_F(export_test, replay_of_random_history_gives_the_keys_of_every_revision) {
  std::mt19937 random{1};
  for (int round = 0; round < 6; ++round) {
    store->raise_feature_level(round / 3);
    for (int n = 0; n < 60; ++n) {
      std::vector<std::string> operations(1 + random() % 6);
      for (auto& one : operations) {
        one = random() % 4 == 0 ? "-" : "";
        one += std::to_string(random() % 200);
      }
      change(operations, std::string(random() % 4000, 'v'));
    }
    const auto floor = model.revision() - 5 * round;
    store->compact(floor);
    // The smallest buffer that RocksDB accepts, so that the sort merges several runs.
    convert({.sort_buffer_bytes = 64 << 10});
    const auto written = bucket_of(bucket::key);
    auto next = written.begin();
    records replayed;
    for (auto at = floor; at <= model.revision(); ++at) {
      for (; next != written.end() && decode_revision(next->first).value().at.main <= at; ++next) {
        const std::string key{decode_key_value(next->second).value().key};
        replayed[key] = next->second;
        if (decode_revision(next->first).value().deletion)
          replayed.erase(key);
      }
      records expected;
      for (const auto& [key, kv] : model.at(at))
        expected[key] = encode_key_value(kv.view());
      ASSERT_TRUE(replayed == expected) << "round " << round << ", revision " << at;
    }
  }
}

TEST_F(export_test, writes_leases_without_remaining_ttl) {
  put_lease(-1, 60);
  put_lease(7, 600);
  store->begin()->put("attached", "v", {7}, false);
  EXPECT_EQ(convert().content.leases, 2U);
  EXPECT_EQ(bucket_of(bucket::lease), (records{{encode_number(7), encode_lease({{7}, 600, 0})},
                                               {encode_number(~0ULL), encode_lease({{-1}, 60})}}));
  EXPECT_EQ(decode_key_value(bucket_of(bucket::key).begin()->second).value().lease.value, 7);
}

TEST_F(export_test, refuses_lease_whose_expiry_would_overflow) {
  put_lease(7, 10'000'000'000);
  save(backup_bytes());
  EXPECT_THAT(refusal(), testing::HasSubstr("invalid id or TTL"));
}

TEST_F(export_test, refuses_enabled_auth_without_root) {
  record::AuthSettings settings;
  settings.set_enabled(true);
  settings.set_revision(42);
  store->put(family::auth, "settings", settings.SerializeAsString());
  put_user("root", {"other"});
  save(backup_bytes());
  EXPECT_THAT(refusal(), testing::HasSubstr("no user root with the role root"));
  put_user("root", {"other", "root"});
  convert();
  EXPECT_EQ(bucket_of(bucket::auth),
            (records{{"authEnabled", "\1"}, {"authRevision", encode_number(42)}}));
}

TEST_F(export_test, refuses_name_that_bbolt_cannot_store) {
  put_user(std::string(32'769, 'u'), {});
  save(backup_bytes());
  EXPECT_THAT(refusal(), testing::HasSubstr("a user has a name of 32769 bytes"));
}

TEST_F(export_test, refuses_keys_that_do_not_match_the_state_hash) {
  store->raise_feature_level(1);
  change({"a", "b"});
  auto bytes = backup_bytes();
  auto header = backup::decode_header(bytes.substr(0, backup::header_bytes), "backup");
  ++header.keys_hash;
  bytes.replace(0, backup::header_bytes, backup::encode_header(header));
  bytes.resize(bytes.size() - backup::sha256_bytes);
  backup::sha256 hash;
  hash.add(bytes);
  save(bytes + hash.digest());
  EXPECT_THAT(refusal(), testing::HasSubstr("state hash"));
}

TEST_F(export_test, refuses_truncated_or_changed_backup) {
  change({"a", "b"});
  change({"-a", "c"});
  change({"d"});
  store->compact(3);
  const auto good = backup_bytes();
  for (std::size_t at = 0; at < good.size(); at += 29) {
    save(good.substr(0, at));
    EXPECT_THAT(refusal(), testing::HasSubstr(backup_path)) << at;
    auto changed = good;
    changed[at] ^= 1;
    save(changed);
    EXPECT_THAT(refusal(), testing::HasSubstr(backup_path)) << at;
  }
}

TEST_F(export_test, leaves_nothing_when_canceled_in_any_step) {
  change({"a"});
  change({"b"});
  store->compact(3);
  for (const std::string_view last : {"read", "sorted", "hashed", "verified"}) {
    const auto cancel = [&](std::string_view step, std::uint64_t done, std::uint64_t) {
      if (step == last && (step != "read" || done > backup::header_bytes))
        throw std::logic_error{"canceled"};
    };
    EXPECT_THROW(convert({.on_progress = cancel}), std::logic_error) << last;
    EXPECT_TRUE(std::filesystem::is_empty(directory)) << last;
  }
}

TEST_F(export_test, keeps_file_that_appears_during_the_conversion) {
  const auto intrude = [&](std::string_view step, std::uint64_t, std::uint64_t) {
    if (step == "hashed")
      std::ofstream{snapshot_path} << "other";
  };
  EXPECT_THROW(convert({.on_progress = intrude}), storage::storage_error);
  EXPECT_EQ(std::filesystem::file_size(snapshot_path), 5U);
}

} // namespace
} // namespace troupe::etcd
