#include "actors/apply/quota_guard.hpp"
#include "storage/engine/memory_engine.hpp"

#include <array>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <random>

namespace troupe::apply::quota_guard_tests {
namespace {

using namespace std::chrono_literals;

struct measured_folders : testing::Test {
  measured_folders() {
    for (const auto* prefix : {"many/*/", "other/*/"})
      set_quota(prefix, 2);
    commit();
  }

  void set_quota(const std::string& prefix, std::int64_t max_keys) {
    troupepb::Quota limits;
    limits.set_prefix(prefix);
    limits.set_max_keys(max_keys);
    guard.on_quota(limits);
  }

  void put(const std::string& key) {
    store.begin()->put(key, "v", {}, false);
  }

  /// Passes the changes to the guard, and runs the scan that it wants.
  void commit() {
    const auto events = store.commit({{1}, store.applied().index + 1});
    guard.on(events, store.compacted());
    if (guard.wants_scan())
      guard.on(guard.start_scan(store.pin())->step(SIZE_MAX).value_or(quota::scan_result{}));
  }

  void compact() {
    store.compact(store.revision());
    commit();
  }

  /// Returns the folders at their limit, and then the quotas that overflow.
  std::vector<std::string> report() {
    const auto all = guard.take_report(now += 1h, store.revision());
    std::vector<std::string> names;
    for (const auto& each : all->folders())
      if (each.percent() >= 100)
        names.push_back(each.folder());
    names.insert(names.end(), all->overflowing_quotas().begin(), all->overflowing_quotas().end());
    return names;
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  quota_guard guard;
  time_point now;
};

TEST_F(measured_folders, reports_a_verdict_at_once) {
  ASSERT_NE(guard.take_report(now, 1), nullptr);
  guard.on_verdict("many/a/", {troupepb::QuotaUsage::FULL});
  const auto report = guard.take_report(now, 1);
  ASSERT_NE(report, nullptr);
  EXPECT_EQ(report->folders(0).state(), troupepb::QuotaUsage::FULL);
}

TEST_F(measured_folders, reports_at_most_once_per_tick_while_many_quotas_are_set) {
  int reports = 0;
  for (int number = 0; number < 2000; ++number) {
    set_quota(fmt::format("{}/", number), 1);
    commit();
    reports += guard.take_report(now, 1) != nullptr ? 1 : 0;
  }
  EXPECT_LT(reports, 300);
  EXPECT_EQ(guard.take_report(now + 100ms, 1)->quotas_size(), 2002);
}

TEST(quota_table, finds_the_same_folders_after_changes_as_a_new_table) {
  const std::array prefixes{"a",      "a/",  "a/*/", "a/*/b/", "a/a/",
                            "a/a/b/", "a/b", "*/",   "*/a/",   "b/"};
  const auto folders = [](const quota::quota_table& table, std::string_view key) {
    std::string text;
    for (const auto& [folder, limits] : table.folders_of(key))
      text += fmt::format("{} by {}; ", folder, limits->ShortDebugString());
    return text;
  };
  std::minstd_rand random;
  quota::quota_table changed;
  for (int step = 0; step < 500; ++step) {
    troupepb::Quota limits;
    limits.set_prefix(prefixes.at(random() % prefixes.size()));
    limits.set_max_keys(static_cast<std::int64_t>(random() % 3));
    changed.set(limits);
    quota::quota_table fresh;
    for (const auto& [prefix, each] : changed.quotas())
      fresh.set(each);
    for (const std::string key : {"a/a/b/c", "a/b/b/c", "a/bc", "b/a/c", "ab"}) {
      ASSERT_EQ(folders(changed, key), folders(fresh, key));
      ASSERT_EQ(folders(changed.part_for({key.substr(0, 2)}), key), folders(fresh, key));
    }
  }
}

TEST_F(measured_folders, an_overflow_resets_no_folder_and_takes_no_room_from_another_quota) {
  for (const auto* key : {"many/z/1", "many/z/2", "other/a/1", "other/a/2"})
    put(key);
  for (std::size_t number = 0; number < quota::max_folders + 10; ++number)
    put(fmt::format("many/{}/1", number));
  for (const auto* key : {"many/y/1", "many/y/2", "other/b/1", "other/b/2"})
    put(key);
  commit();
  const auto before = report();
  EXPECT_THAT(before, testing::ElementsAre("many/z/", "other/a/", "other/b/", "many/*/"));
  compact();
  EXPECT_EQ(report(), before);
  store.begin()->delete_range(mvcc::key_range::with_prefix("many/999"));
  commit();
  put("unrelated");
  compact();
  EXPECT_THAT(report(), testing::ElementsAre("many/y/", "many/z/", "other/a/", "other/b/"));
}

TEST_F(measured_folders, keeps_the_figures_of_a_folder_that_cannot_be_read) {
  for (const auto* key : {"many/a/1", "many/a/1", "many/a/2"})
    put(key);
  commit();
  guard.on({}, store.revision());
  guard.start_scan(store.pin());
  guard.on(quota::scan_result{.floor = store.revision(), .unreadable_prefixes = {"many/a/"}});
  EXPECT_THAT(report(), testing::ElementsAre("many/a/"));
}

} // namespace
} // namespace troupe::apply::quota_guard_tests
