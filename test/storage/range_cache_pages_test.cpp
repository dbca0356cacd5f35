// What the range cache keeps. range_cache_test.cpp shows that it never changes a result.
#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/range_scan.hpp"
#include "storage/mvcc/store.hpp"

#include <gtest/gtest.h>

namespace troupe::mvcc::page_tests {

/// A cache with pages of four keys, beside a store with the keys "a" to "l".
struct range_cache_pages : testing::Test {
  range_cache_pages() {
    for (char key = 'a'; key <= 'l'; ++key)
      put({key});
  }

  void put(const std::string& key, std::size_t bytes = 10) {
    kv.begin()->put(key, std::string(bytes, 'v'), {}, false);
    cache.apply(kv.commit({{1}, {1}}), {});
  }

  void erase(const key_range& range) {
    const auto count = kv.begin()->delete_range(range);
    cache.apply(kv.commit({{1}, {1}}), std::vector<std::int64_t>(count, 2));
  }

  void scan(const key_range& range, int limit = 1000, std::int64_t age = 0) {
    const key_visitor show = [&](const key_value_view&) { return --limit > 0; };
    range_scan{engine.latest(), cache, kv.revision() - age, scan_fields::all, show, nullptr}.run(
      range);
  }

  /// Each page as its keys, in upper case where the value is cached, and each gap as "-".
  std::string layout() {
    std::string text;
    range_cache::part part;
    for (part.end = "a"; part.end && *part.end < "z";) {
      cache.find({*part.end, "z"}, kv.revision(), part);
      text += part.state == range_cache::part::cached ? "[" : "-";
      for (const auto& key : part.keys)
        text += static_cast<char>(key.has_value() ? std::toupper(key.key()[0]) : key.key()[0]);
      text += part.state == range_cache::part::cached ? "]" : "";
    }
    return text;
  }

  const key_range all{"a", "z"};
  storage::memory_engine engine;
  store kv{engine};
  range_cache cache{64 << 10, 4, 1};
};

TEST_F(range_cache_pages, a_scan_loads_what_it_read_and_fills_only_the_gaps) {
  scan({"e", "z"}, 3);
  EXPECT_EQ(layout(), "-[efg]-");
  scan(all);
  EXPECT_EQ(layout(), "[abcd][efg][hijk][l]");
}

TEST_F(range_cache_pages, a_late_load_neither_overlaps_a_page_nor_skips_a_change) {
  const auto offer = [&](const key_range& range, std::int64_t at) {
    std::vector<cached_key> keys;
    kv.snapshot()->visit(range, at, [&](const key_value_view& each) {
      keys.emplace_back(each, false);
      return true;
    });
    cache.load(range, at, std::move(keys));
  };
  scan({"a", "d"});
  scan({"g", "j"});
  offer({"b", "k"}, kv.revision());
  offer({"h", "i"}, kv.revision());
  EXPECT_EQ(layout(), "[abc][def][ghi]-");
  const auto before = kv.revision();
  for (int i = 0; i < 100; ++i)
    put("l");
  offer({"j", "z"}, before);
  EXPECT_EQ(layout(), "[abc][def][ghi]-");
}

TEST_F(range_cache_pages, pages_split_when_they_overflow_and_merge_when_half_a_page_holds_both) {
  scan(all);
  erase({"a", "b"});
  put("a");
  EXPECT_EQ(layout(), "[abcd][efgh][ijkl]");
  put("m");
  EXPECT_EQ(layout(), "[abcd][efgh][ij][klm]");
  erase({"e", "i"});
  EXPECT_EQ(layout(), "[abcd][ij][klm]");
  erase({"k", "z"});
  EXPECT_EQ(layout(), "[abcd][ij]");
}

TEST_F(range_cache_pages, small_neighbours_merge_as_they_are_loaded) {
  scan({"a", "b"});
  scan({"b", "c"});
  EXPECT_EQ(layout(), "[ab]-");
}

TEST_F(range_cache_pages, values_are_cached_once_all_of_a_page_were_fetched_again) {
  put("b", 4096);
  for (const auto* expected : {"[abcd]-", "[abcd]-", "[AbCD]-"}) {
    scan({"a", "e"});
    EXPECT_EQ(layout(), expected);
  }
  put("a", 4095);
  put("c", 4096);
  EXPECT_EQ(layout(), "[AbcD]-") << "a value may take a page's share of the values' budget";
}

TEST_F(range_cache_pages, a_cached_value_is_not_read_from_the_engine_again) {
  put("d");
  for (int i = 0; i < 3; ++i)
    scan({"a", "e"});
  const auto batch = engine.make_batch();
  batch->erase_version("d", kv.revision());
  engine.write(*batch);
  EXPECT_NO_THROW(scan({"a", "e"}));
}

TEST_F(range_cache_pages, a_scan_of_more_values_than_fit_caches_none) {
  for (char key = 'a'; key <= 'l'; ++key)
    put({key}, 3000);
  for (int i = 0; i < 5; ++i)
    scan(all);
  EXPECT_EQ(layout(), "[abcd][efgh][ijkl]");
}

TEST_F(range_cache_pages, a_page_uses_the_engines_cache_only_if_it_is_read_again_soon) {
  scan(all);
  for (const std::uint64_t bytes : {256 << 10, 1}) {
    cache.record_fetch("z", {1, bytes}, {});
    range_cache::part part;
    cache.find(all, kv.revision(), part);
    EXPECT_EQ(part.fill_engine_cache, bytes > 1);
  }
}

TEST_F(range_cache_pages, the_memory_depends_on_the_content_and_not_on_the_way_there) {
  scan(all);
  const auto fill_the_logs = [&] {
    for (int i = 0; i < 100; ++i) {
      put("~");
      erase({"~", std::nullopt});
    }
    return cache.memory_bytes();
  };
  const auto full = fill_the_logs();
  erase(all);
  const auto empty = fill_the_logs();
  EXPECT_EQ(layout(), "[]");
  EXPECT_GT(full - empty, (12 * sizeof(cached_key)) + 1000) << "twelve keys and two pages";
  EXPECT_GT(empty, std::size_t{6000}) << "the logs count too";
}

TEST_F(range_cache_pages, a_scan_of_an_old_revision_keeps_its_start_if_it_does_not_fit) {
  for (int i = 1000; i < 1600; ++i)
    kv.begin()->put("m" + std::to_string(i), "", {}, false);
  kv.commit({{1}, {1}});
  const auto now = kv.revision();
  range_cache larger{256 << 10, 64, now};
  const key_visitor show = [](const key_value_view&) { return true; };
  for (const auto at : {now, now - 1})
    range_scan{engine.latest(), larger, at, scan_fields::key, show, nullptr}.run(all);
  range_cache::part part;
  larger.history(now - 1)->find(all, now - 1, part);
  EXPECT_EQ(part.state, range_cache::part::cached);
}

TEST_F(range_cache_pages, the_values_of_split_and_merged_pages_are_evicted_too) {
  for (int i = 0; i < 3; ++i)
    scan(all);
  put("m");
  erase({"e", "i"});
  ASSERT_EQ(layout(), "[ABCD][IJ][KLm]");
  for (int i = 0; i < 40; ++i) {
    const auto key = "~" + std::to_string(i);
    put(key, 3000);
    for (int again = 0; again < 3; ++again)
      scan({key, key + '~'});
  }
  EXPECT_EQ(layout(), "[abcd][ij][klm]");
}

TEST(range_cache_limits, a_load_must_be_worth_the_replay_of_the_changes_since_its_revision) {
  range_cache cache{16 << 20, 4, 1};
  range_cache::part part;
  cache.find({}, 1, part);
  for (std::int64_t at = 2; at < 2 + 4096 + 640; ++at) {
    const event change{event::type::put, {at, 0}, {"k", "", 2, at, at - 1}};
    cache.apply({&change, 1}, {});
  }
  cache.find({}, 1, part);
  EXPECT_EQ(part.min_load_keys, 10U);
}

} // namespace troupe::mvcc::page_tests
