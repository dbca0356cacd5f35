// The v2 tree on disk: its format, determinism, backups and disk space.

#include "messages/feature_level.hpp"
#include "test/storage/backup_file.hpp"
#include "test/storage/v2_fixture.hpp"

#include <array>
#include <gtest/gtest.h>
#include <map>
#include <random>

namespace troupe::v2 {
namespace {

using namespace std::string_literals;

using record_map = std::map<std::string, std::string>;

record_map records_of(const tree_member& member) {
  record_map all;
  member.store->visit(storage::family::v2, {}, std::nullopt,
                      [&](std::string_view key, std::string_view value) {
                        all.emplace(key, value);
                        return true;
                      });
  return all;
}

/// Feature level 3, after a set of /d/k to "v" that expires at `epoch`.
record_map level_3_records() {
  const auto node = "\x12\1v\x20\x80\x80\x90\xbb\xba\xd6\xad\xf0\x0d\x30\1\x38\1"s;
  return {{"e\x0d\xe0\xb6\xb3\xa7\x64\0\0/d/k"s, ""},
          {"h\0\0\0\0\0\0\0\1"s, "\x08\1\x12\x17\x0a\4/d/k" + node},
          {"index", "\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1"s},
          {"n\1/d", "\x18\1\x30\1\x38\1"},
          {"n\2/d/k", node}};
}

TEST(v2_format, writes_the_records_of_level_3_and_none_before_the_first_write) {
  const tree_member one;
  one.write("op: DELETE path: '/missing'");
  one.expire(0);
  EXPECT_EQ(records_of(one), record_map{});
  one.write("op: SET path: '/d/k' value: 'v'" + expiring(0));
  EXPECT_EQ(records_of(one), level_3_records());
}

TEST(v2_format, reads_the_records_of_level_3) {
  tree_member one;
  for (const auto& [key, value] : level_3_records())
    one.store->put(storage::family::v2, key, value);
  one.commit();
  one.store->flush();
  one.reopen();
  EXPECT_EQ(one.read("path: '/d'"), "GET /d/ 1/1 [/d/k=v 1/1 @0]");
  EXPECT_EQ(one.read("op: WAIT path: '/d/k' wait_index: 1"), "SET /d/k=v 1/1 @0");
  EXPECT_EQ(one.expire(0).at(0), "EXPIRE /d/k 1/2 was /d/k=v 1/1 @0");
}

TEST(v2_format, decodes_the_log_entries_of_level_3) {
  Request request;
  ASSERT_TRUE(
    request.ParseFromString("\x08\6\x12\2/k\x1a\1v\x20\1\x28\1\x38\1\x40\5\x4a\1p\x50\7"));
  EXPECT_EQ(request.ShortDebugString(),
            R"(op: COMPARE_AND_SWAP path: "/k" value: "v" dir: true recursive: true refresh: true )"
            R"(expiration: 5 prev_value: "p" prev_index: 7)");
  Expiry expiry;
  ASSERT_TRUE(expiry.ParseFromString("\x08\5"));
  EXPECT_EQ(expiry.now(), 5);
}

TEST(v2_storage, results_do_not_depend_on_batches_or_restarts) {
  const tree_limits small{.removed_nodes = 6, .expiry_nodes = 2, .history_bytes = 2000};
  const tree_member batched{small};
  tree_member restarted{small, storage::engine_kind::rocksdb};
  const std::array ops{
    "SET", "SET", "CREATE_IN_ORDER", "UPDATE", "COMPARE_AND_SWAP", "DELETE recursive: true"};
  std::seed_seq seed{1};
  std::mt19937 random{seed};
  for (int step = 1; step <= 1000; ++step) {
    auto request = "op: "s + ops.at(random() % ops.size()) + " path: '";
    for (auto depth = 1 + random() % 3; depth > 0; --depth)
      request += "/" + std::to_string(random() % 3);
    request += random() % 3 == 0 ? "' dir: true" : "'";
    request += random() % 2 == 0 ? expiring(step + static_cast<int>(random() % 80)) : "";
    ASSERT_EQ(batched.write(request), restarted.write(request));
    if (step % 7 == 0) {
      batched.keys->expire(epoch + step);
      restarted.expire(step);
    }
    restarted.commit();
    ASSERT_EQ(batched.store->digest(), restarted.store->digest());
    if (step % 20 == 0) {
      batched.commit();
      ASSERT_EQ(batched.keys->next_expiration(), restarted.keys->next_expiration());
    }
    if (step % 300 == 0) {
      restarted.store->flush();
      restarted.reopen();
    }
  }
  EXPECT_EQ(records_of(batched), records_of(restarted));
}

TEST(v2_storage, a_backup_restores_nodes_ttls_and_history) {
  const tree_member source;
  source.store->raise_feature_level(supported_feature_level);
  source.write("op: SET path: '/d/k' value: 'v'" + expiring(0));
  source.commit();
  const auto file = backup::take_backup(source.store->pin(), 1024);
  tree_member target;
  backup::backup_reader reader{"the file", backup::source_of(file)};
  backup::restore_state(reader, *target.engine);
  target.reopen();
  EXPECT_EQ(target.store->feature_level(), supported_feature_level);
  EXPECT_EQ(records_of(target), level_3_records());
  EXPECT_EQ(target.keys->next_expiration(), epoch);
}

TEST(v2_storage, defragmentation_frees_the_space_of_deleted_nodes) {
  const tree_member one{{.history_bytes = 1000}, storage::engine_kind::rocksdb};
  std::seed_seq seed{1};
  std::mt19937 random{seed};
  auto request = test::parse<Request>("op: CREATE_IN_ORDER path: '/d'");
  request.mutable_value()->resize(100'000);
  for (int i = 0; i < 20; ++i) {
    for (auto& byte : *request.mutable_value())
      byte = static_cast<char>(random());
    one.keys->apply(request);
  }
  one.commit();
  one.store->flush();
  EXPECT_GT(one.engine->sizes().on_disk, 2'000'000U);
  one.write("op: DELETE path: '/d' recursive: true");
  one.commit();
  one.store->defragment();
  EXPECT_LT(one.engine->sizes().on_disk, 100'000U);
}

} // namespace
} // namespace troupe::v2
