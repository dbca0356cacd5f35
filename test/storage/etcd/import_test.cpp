#include "messages/feature_level.hpp"
#include "messages/proto/record.pb.h"
#include "storage/auth/auth_store.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/etcd/file_hashes.hpp"
#include "storage/etcd/import.hpp"
#include "storage/etcd/import_check.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "test/storage/backup_file.hpp"
#include "test/storage/etcd/etcd_image.hpp"
#include "test/storage/store_model.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <random>
#include <set>

namespace troupe::etcd::fixture {
namespace {

using storage::family;
using testing::ElementsAre;
using testing::HasSubstr;

struct import_test : testing::Test {
  std::string save() const {
    return directory.write("db", image.build());
  }

  /// Imports `image` into a new engine, and opens the store.
  void run(std::unique_ptr<storage::engine> into = std::make_unique<storage::memory_engine>()) {
    store.reset();
    engine = std::move(into);
    report = import_database(database{save()}, *engine, rules, options);
    store = std::make_unique<mvcc::store>(*engine);
    // A backup checks the history and the keys against the state hash.
    backup::verify(backup::take_backup(store->pin(), 4096));
  }

  std::string refusal() {
    return error_of([&] { run(); });
  }

  std::vector<std::string> events_from(std::int64_t first) const {
    std::vector<std::string> found;
    EXPECT_EQ(store->snapshot()->visit_events(first, store->revision(),
                                              [&](mvcc::event&& one) {
                                                found.push_back(describe(one));
                                                return true;
                                              }),
              errc::none);
    return found;
  }

  std::vector<std::string> keys_at(std::int64_t at) const {
    std::vector<std::string> found;
    EXPECT_EQ(
      store->snapshot()->visit({}, at,
                               [&](const mvcc::key_value_view& kv) {
                                 found.push_back(describe(mvcc::key_value{
                                   std::string{kv.key}, std::string{kv.value}, kv.create_revision,
                                   kv.mod_revision, kv.version, kv.lease}));
                                 return true;
                               }),
      errc::none);
    return found;
  }

  /// Applies the same transactions to `image` and `model`. Some change a key more than once.
  void write_random_history(std::uint32_t seed, int keys = 12) {
    std::mt19937 random{seed};
    image.grant({{5}, 60});
    for (std::int64_t main = 2; main <= 60; ++main) {
      model.begin();
      const auto changes = 1 + static_cast<std::int64_t>(random() % 4);
      for (std::int64_t sub = 0; sub < changes; ++sub) {
        const auto key = "k" + std::to_string(random() % static_cast<unsigned>(keys));
        const std::string value(random() % 3 * random() % 700, 'v');
        const lease_id lease{random() % 3 == 0 ? 5 : 0};
        if (image.heads.contains(key) && random() % 3 == 0) {
          image.erase({main, sub}, key);
          model.delete_range(mvcc::key_range::of(key, {}));
        } else {
          image.put({main, sub}, key, value, lease);
          model.put(key, value, lease);
        }
      }
    }
  }

  /// Removes what a compaction to `at` removes, but stops before the revision `interrupted_at`.
  void compact(std::int64_t at, std::int64_t interrupted_at) {
    image.schedule_compaction(at);
    std::map<std::string, mvcc::event> newest;
    for (const auto& one : model.events(1, at))
      newest[one.kv.key] = one;
    for (const auto& one : model.events(1, std::min(at, interrupted_at) - 1))
      if (one.kind == mvcc::event::type::deletion || newest[one.kv.key].at != one.at)
        image.drop(one.at);
  }

  template <class Things>
  static std::vector<std::string> described(const Things& things) {
    std::vector<std::string> texts;
    texts.reserve(things.size());
    for (const auto& one : things)
      texts.push_back(describe(one));
    return texts;
  }

  void expect_model_from(std::int64_t first) const {
    ASSERT_EQ(store->revision(), model.revision());
    for (auto at = first; at <= model.revision(); ++at)
      ASSERT_EQ(keys_at(at), described(model.visit({}, at))) << at;
    EXPECT_EQ(events_from(first), described(model.events(first, model.revision())));
    std::vector<std::string> leased;
    for (const auto& [key, kv] : model.at(model.revision()))
      if (kv.lease == lease_id{5})
        leased.push_back(key);
    EXPECT_EQ(store->walk_leases().keys_of({5}, SIZE_MAX), leased);
    EXPECT_EQ(report.keys, model.at(model.revision()).size());
  }

  /// The CRC-32C of "key" and of the records at these revisions.
  std::uint32_t hash_of_records(const std::vector<std::int64_t>& revisions) {
    std::string bytes = "key";
    for (const auto& [key, value] : image.buckets["key"])
      if (std::ranges::count(revisions, decode_revision(key).value().at.main) > 0)
        bytes += key + value;
    return extend_crc(0, bytes);
  }

  scratch directory;
  etcd_image image;
  mvcc::store_model model;
  backup::restore_rules rules{.batch_bytes = 600};
  import_options options;
  import_report report;
  std::unique_ptr<storage::engine> engine;
  std::unique_ptr<mvcc::store> store;
};

TEST_F(import_test, empty_database_starts_at_revision_1) {
  run();
  EXPECT_EQ(store->revision(), 1);
  EXPECT_EQ(store->compacted(), -1);
  EXPECT_EQ(store->feature_level(), auth_feature_level);
  EXPECT_EQ(auth::auth_store{*store}.state().revision, 1);
}

TEST_F(import_test, keeps_every_revision_and_event) {
  for (std::uint32_t seed = 0; seed < 10; ++seed) {
    image = {};
    model = {};
    write_random_history(seed);
    run();
    expect_model_from(1);
  }
}

TEST_F(import_test, rocksdb_store_has_the_same_content_and_state_hash) {
  write_random_history(1, 4);
  compact(30, 15);
  run();
  const auto digest = store->digest();
  run(
    std::make_unique<storage::rocksdb_engine>(directory.path("state"), storage::rocksdb_options{}));
  EXPECT_EQ(store->digest(), digest);
  store->defragment();
  expect_model_from(30);
}

TEST_F(import_test, unfinished_compaction_gives_the_same_store_as_a_finished_one) {
  write_random_history(2);
  std::set<std::string> digests;
  for (const auto interrupted_at : {2, 20, 40}) {
    compact(40, interrupted_at);
    run();
    EXPECT_EQ(store->compacted(), 40);
    expect_model_from(40);
    digests.insert(report.content_digest);
  }
  EXPECT_EQ(digests.size(), 1);
  image.grant({{6}, 60});
  run();
  EXPECT_FALSE(digests.contains(report.content_digest));
}

TEST_F(import_test, accepts_gaps_and_lone_deletions_at_the_compaction_revision) {
  image.erase({7, 2}, "gone");
  image.put({7, 5}, "a", "1");
  image.schedule_compaction(7);
  run();
  EXPECT_THAT(events_from(7), ElementsAre(HasSubstr("gone"), HasSubstr("a")));
}

TEST_F(import_test, revision_is_the_larger_compaction_key_if_no_record_has_it) {
  image.put({2, 0}, "a", "1");
  image.set(bucket::meta, finished_compaction_key, encode_revision({{9, 0}}));
  image.schedule_compaction(5);
  run();
  EXPECT_EQ(store->revision(), 9);
  EXPECT_EQ(store->compacted(), 9);
}

TEST_F(import_test, skips_the_marker_of_a_bumped_revision) {
  image.put({2, 0}, "a", "1");
  image.set(bucket::key, encode_revision({{1000, 0}}), "");
  image.schedule_compaction(1000);
  image.put({1001, 0}, "b", "2");
  run();
  EXPECT_EQ(report.keys, 2);
  EXPECT_EQ(keys_at(1000).size(), 1);
  EXPECT_EQ(events_from(1000).size(), 1);
}

TEST_F(import_test, bumped_revision_keeps_only_the_current_keys) {
  write_random_history(3);
  rules.bump_revision = 1000;
  rules.mark_compacted = true;
  run();
  EXPECT_EQ(report.revision, 60);
  EXPECT_EQ(store->compacted(), 1060);
  EXPECT_EQ(keys_at(1060), described(model.visit({}, 60)));
  EXPECT_THAT(events_from(1060), ElementsAre());
}

TEST_F(import_test, rejects_incomplete_history_unless_it_is_marked_compacted) {
  image.put({2, 0}, "a", "1");
  const auto start = image;
  image.put({4, 0}, "a", "2");
  EXPECT_THAT(refusal(), HasSubstr("gap at or just before revision 3"));
  image = start;
  image.put({2, 2}, "b", "2");
  EXPECT_THAT(refusal(), HasSubstr("gap"));
  image = start;
  image.erase({3, 0}, "b");
  EXPECT_THAT(refusal(), HasSubstr("deletes a key that does not exist"));
  rules = {.bump_revision = 1, .mark_compacted = true};
  EXPECT_EQ(refusal(), "");
}

TEST_F(import_test, rejects_malformed_records) {
  const auto at_2 = encode_revision({{2, 0}});
  const std::vector<std::array<std::string, 3>> cases{
    {"key", "short", ""},
    {"key", encode_revision({{-1, 0}}), ""},
    {"key", at_2, "\x0a\x7f"},
    {"key", at_2, encode_key_value({"", "v", 2, 2, 1})},
    {"key", at_2, encode_key_value({"k", "v", 2, 3, 1})},
    {"key", at_2, encode_key_value({"k", "v", 3, 2, 1})},
    {"meta", "scheduledCompactRev", "x"},
    {"meta", "storageVersion", "three"},
    {"lease", encode_number(1), encode_lease({{2}, 60})},
    {"lease", encode_number(1), encode_lease({{1}, INT64_MAX})},
    {"auth", "authEnabled", "\x02"},
    {"auth", "authRevision", "1"},
    {"authUsers", "alice", bytes_field(1, "bob")},
    {"authRoles", "reader", "\xff"},
    {"alarm", "\xff", ""}};
  for (const auto& [name, key, value] : cases) {
    image = {};
    image.set(name, key, value);
    EXPECT_THAT(refusal(), HasSubstr("is corrupt")) << name << " " << key;
  }
}

TEST_F(import_test, rejects_storage_version_above_3_7) {
  for (const auto* version : {"", "3.6.0", "3.7.0"}) {
    image.set(bucket::meta, storage_version_key, version);
    EXPECT_EQ(refusal(), "");
  }
  for (const auto* version : {"3.8.0", "3.10.0", "4.0.0"}) {
    image.set(bucket::meta, storage_version_key, version);
    EXPECT_THAT(refusal(), HasSubstr(version));
  }
}

TEST_F(import_test, keeps_leases_and_keys_whose_lease_is_missing) {
  image.grant({{-3}, 60, 17});
  image.grant({{4}, 60});
  image.put({2, 0}, "a", "1", {-3});
  image.put({3, 0}, "b", "2", {8});
  run();
  EXPECT_THAT(report.leases, ElementsAre(lease_id{4}, lease_id{-3}));
  EXPECT_EQ(report.keys_without_lease, 1);
  EXPECT_EQ(keys_at(3).size(), 2);
  EXPECT_THAT(store->walk_leases().keys_of({-3}, 9), ElementsAre("a"));
  std::string bytes;
  record::LeaseRecord lease;
  ASSERT_TRUE(store->get(family::lease, mvcc::lease_key({-3}), bytes));
  ASSERT_TRUE(lease.ParseFromString(bytes));
  EXPECT_EQ(lease.ttl_seconds(), 60);
  EXPECT_EQ(lease.remaining_ttl_seconds(), 17);
}

TEST_F(import_test, key_with_missing_lease_does_not_affect_a_new_lease_of_that_id) {
  image.put({2, 0}, "orphan", "1", {8});
  run();
  store->put(family::lease, mvcc::lease_key({8}), "record");
  store->begin()->put("attached", "1", {8}, false);
  store->begin()->put("orphan", "2", {}, false);
  store->commit({{1}, {2}});
  EXPECT_THAT(store->walk_leases().keys_of({8}, 9), ElementsAre("attached"));
}

TEST_F(import_test, keeps_users_roles_and_auth_state) {
  image.set(bucket::auth, auth_enabled_key, "\x01");
  image.set(bucket::auth, auth_revision_key, encode_number(12));
  image.add_role("app", {"z", "a"});
  image.add_user("alice", {"other", "app"});
  image.add_user("root", {"app"});
  EXPECT_THAT(refusal(), HasSubstr("no user root with the role root"));
  image.add_user("root", {"root"});
  run();
  const auto state = auth::auth_store{*store}.state();
  EXPECT_TRUE(state.enabled);
  EXPECT_EQ(state.revision, 12);
  const auto& alice = *state.find_user("alice");
  EXPECT_EQ(alice.password_hash, "hash of alice");
  EXPECT_THAT(alice.roles, ElementsAre("app", "other"));
  EXPECT_TRUE(alice.granted->allow(auth::access::write, "z"));
  EXPECT_FALSE(alice.granted->allow(auth::access::read, "b"));
  EXPECT_EQ(state.find_role("app")->front().key, "a");
  EXPECT_TRUE(state.is_superseded("alice", 11));
  EXPECT_FALSE(state.is_superseded("alice", 12));
}

TEST_F(import_test, reports_alarms_and_unknown_buckets_and_rejects_corrupt_alarm) {
  image.set("extra", "k", "v");
  image.set(bucket::alarm, number_field(1, 7) + number_field(2, 1), "");
  run();
  EXPECT_THAT(report.unknown_buckets, ElementsAre("extra"));
  EXPECT_EQ(report.alarms.at(0).type_name(), "NOSPACE");
  image.set(bucket::alarm, number_field(1, 7) + number_field(2, 2), "");
  EXPECT_THAT(refusal(), HasSubstr("CORRUPT alarm"));
  options.ignore_corrupt_alarm = true;
  run();
  EXPECT_EQ(report.alarms.size(), 2);
}

TEST_F(import_test, callback_can_cancel_each_phase) {
  for (const auto cancelled : {phase::scan, phase::write, phase::verify}) {
    options.on_progress = [&](phase current, std::uint64_t, std::uint64_t) {
      if (current == cancelled)
        throw storage::storage_error{errc::canceled, "cancelled"};
    };
    EXPECT_EQ(refusal(), "cancelled");
  }
}

TEST_F(import_test, verification_detects_each_kind_of_difference) {
  image.grant({{5}, 60});
  image.add_user("alice", {});
  image.put({2, 0}, "base", "1");
  image.put({3, 0}, "a", "1");
  image.put({4, 0}, "a", "2", {5});
  image.erase({5, 0}, "base");
  image.schedule_compaction(3);
  const auto original = image;
  // Compares the store of `original` with a file that differs in one record.
  const auto check = [&](std::string_view name, const std::string& key, const std::string& value) {
    image = original;
    run();
    image.set(name, key, value);
    const database changed{save()};
    const record_index index{changed, INT64_MAX, {}};
    return error_of([&] { check_import({changed, index, report.leases}, engine->latest(), {}); });
  };
  const auto check_put = [&](const mvcc::key_value_view& kv) {
    return check("key", encode_revision({{kv.mod_revision, 0}}), encode_key_value(kv));
  };
  EXPECT_EQ(check_put({"a", "1", 3, 3, 1}), "");
  EXPECT_THAT(check_put({"base", "x", 2, 2, 1}), HasSubstr("past version"));
  EXPECT_THAT(check_put({"a", "x", 3, 3, 1}), HasSubstr("past version"));
  EXPECT_THAT(check_put({"a", "x", 3, 4, 2, {5}}), HasSubstr("current keys"));
  EXPECT_THAT(check_put({"b", "x", 6, 6, 1}), HasSubstr("history"));
  EXPECT_THAT(check("lease", encode_number(5), encode_lease({{5}, 61})), HasSubstr("a lease"));
  EXPECT_THAT(check("authUsers", "alice", bytes_field(1, "alice")), HasSubstr("user"));
}

TEST_F(import_test, index_is_the_same_under_any_memory_limit) {
  write_random_history(4, 60);
  image.schedule_compaction(30);
  const database file{save()};
  const progress_callback none;
  int passes = 0;
  const record_index whole{file, 50, none};
  const record_index parts{
    file, 50, [&](phase, std::uint64_t done, std::uint64_t) { passes += done == 0 ? 1 : 0; }, 200};
  EXPECT_GT(passes, 3);
  EXPECT_EQ(parts.live_keys(), model.at(50).size());
  progress_meter meter{none, phase::scan, 0};
  database::key_cursor records{file, meter};
  for (key_record record; records.next(record) && record.at.main <= 50;) {
    EXPECT_EQ(parts.is_live(record), whole.is_live(record));
    EXPECT_EQ(parts.follows_put(record), whole.follows_put(record));
    EXPECT_EQ(parts.is_obsolete(record), whole.is_obsolete(record));
  }
}

TEST_F(import_test, hash_kv_filters_compacted_records_by_the_keys_live_at_its_revision) {
  image.put({2, 0}, "a", "1");
  image.put({3, 0}, "b", "1");
  image.erase({4, 0}, "c");
  image.put({5, 0}, "a", "2");
  image.erase({6, 0}, "a");
  image.erase({7, 0}, "b");
  image.schedule_compaction(4);
  const auto path = save();
  EXPECT_EQ(hash_kv(path, 4).hash, hash_of_records({2, 3}));
  EXPECT_EQ(hash_kv(path, 5).hash, hash_of_records({3, 5}));
  EXPECT_EQ(hash_kv(path).hash, hash_of_records({2, 3, 5, 6, 7}));
  EXPECT_THAT(error_of([&] { hash_kv(path, 3); }), HasSubstr("compacted"));
  EXPECT_THAT(error_of([&] { hash_kv(path, 8); }), HasSubstr("future"));
}

TEST_F(import_test, status_covers_all_buckets_and_checks_the_trailer) {
  image.put({2, 0}, "a", "1");
  image.put({3, 0}, "a", "2");
  image.schedule_compaction(5);
  image.set(bucket::meta, storage_version_key, "3.6.0");
  std::string all;
  for (const auto& [name, records] : image.buckets) {
    all += name;
    for (const auto& [key, value] : records)
      all += key + value;
  }
  auto snapshot = with_trailer(image.build());
  const auto status = read_status(directory.write("snapshot", snapshot));
  EXPECT_EQ(status.hash, extend_crc(0, all));
  EXPECT_EQ(status.last_record_revision, 3);
  EXPECT_EQ(status.revision, 5);
  EXPECT_EQ(status.live_keys, 1);
  EXPECT_EQ(status.records, 4);
  EXPECT_EQ(status.bytes, snapshot.size() - 32);
  EXPECT_EQ(status.version, "3.6.0");
  snapshot[900] ^= 1;
  EXPECT_THAT(error_of([&] { read_status(directory.write("snapshot", snapshot)); }),
              HasSubstr("sha256"));
  EXPECT_THAT(error_of([&] { database{save()}.check_trailer(); }), HasSubstr("missing hash"));
}

} // namespace
} // namespace troupe::etcd::fixture
