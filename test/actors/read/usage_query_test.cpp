#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/requests/usage_query.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>
#include <map>
#include <string>

namespace troupe::read {
namespace {

using key_sizes = std::map<std::string, std::uint64_t>;

std::string ranked(const std::string& request, const key_sizes& keys) {
  usage_ranking ranking{test::parse<troupepb::UsageRequest>(request)};
  for (const auto& [key, bytes] : keys)
    ranking.add(key, {.live = {1, bytes}});
  troupepb::UsageResponse response;
  ranking.finish(response);
  auto text = std::to_string(response.total().live_bytes());
  for (const auto& entry : response.entries())
    text += " " + entry.key() + (entry.folder() ? "*=" : "=") + std::to_string(entry.live_bytes());
  return response.more() ? text + " ..." : text;
}

TEST(usage_ranking, ranks_all_levels_and_skips_folders_with_one_child) {
  const key_sizes keys{{"/r/a/1", 1}, {"/r/a/2", 8}, {"/r/b/c/d", 4}, {"z", 2}};
  EXPECT_EQ(ranked("", keys), "15 /r/*=13 /r/a/*=9 /r/a/2=8 /r/b/c/d=4 z=2 /r/a/1=1");
  EXPECT_EQ(ranked("limit: 2", keys), "15 /r/*=13 /r/a/*=9 ...");
  EXPECT_EQ(ranked("depth: 1", keys), "15 /*=13 z=2");
  EXPECT_EQ(ranked("", {}), "0");
}

TEST(usage_ranking, separates_a_key_from_the_folder_of_the_same_name) {
  EXPECT_EQ(ranked("prefix: 'a'", {{"a", 1}, {"a/", 2}, {"a//", 4}, {"ab", 8}}),
            "15 ab=8 a/*=6 a//=4 a/=2 a=1");
}

TEST(usage_ranking, bounds_depth_and_names) {
  EXPECT_EQ(ranked("depth: 99", {{std::string(99, '/'), 1}}), "1 " + std::string(16, '/') + "*=1");
  const std::string huge(usage_ranking::max_name_bytes, 'b');
  EXPECT_EQ(ranked("", {{"a", 3}, {huge, 2}, {"c", 1}}), "6 a=3 ...");
}

TEST(measure_usage, separates_history_from_compacted_versions_and_meters_each) {
  storage::memory_disk disk;
  storage::memory_engine engine{disk, "db"};
  mvcc::store store{engine};
  for (const auto* value : {"1", "22", "333"})
    store.begin()->put("k", value, {}, false);
  store.commit({{1}, {1}});
  mvcc::scan_meter meter;
  const auth::range_set readable{std::vector{mvcc::key_range::with_prefix("k")}};
  const auto usage = measure_usage(engine.latest(), 3, readable, {}, meter);
  EXPECT_EQ(usage.total().ShortDebugString(),
            "keys: 1 live_bytes: 4 history_versions: 1 history_bytes: 3");
  EXPECT_EQ(usage.compacted_bytes(), 2);
  EXPECT_EQ(meter.keys, 3U);
}

TEST(measure_usage, pauses_between_keys_and_within_a_very_long_history) {
  storage::memory_engine engine;
  mvcc::store store{engine};
  for (int i = 0; i < 1030; ++i)
    store.begin()->put(i < 3 ? "a" : "b", "", {}, false);
  store.commit({{1}, {1}});
  std::vector<std::uint64_t> pauses;
  mvcc::scan_meter meter{.pause_at = 1};
  meter.pause = [&] {
    pauses.push_back(meter.keys);
    meter.pause_at = meter.work() + 1;
  };
  const auth::range_set readable{std::vector<mvcc::key_range>(1)};
  EXPECT_EQ(measure_usage(engine.latest(), 0, readable, {}, meter).total().keys(), 2);
  EXPECT_EQ(pauses, (std::vector<std::uint64_t>{3, 3 + 1024, 1030}));
}

TEST(database_usage, splits_the_files_by_what_they_hold) {
  const storage::engine_sizes sizes{
    .on_disk = 127, .unflushed = 1000, .on_disk_by_family = {1, 2, 4, 8, 16, 32, 64}};
  EXPECT_EQ(database_usage(sizes, 5000).DebugString(),
            test::parse<troupepb::DatabaseUsage>(
              "quota_bytes: 5000 total_bytes: 1127 key_bytes: 1 event_bytes: 2 lease_bytes: 4 "
              "v2_bytes: 64 other_bytes: 56 memtable_bytes: 1000")
              .DebugString());
}

} // namespace
} // namespace troupe::read
