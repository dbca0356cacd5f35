// Counts RocksDB's steps for range reads on a store with history and deletions.
#include "storage/auth/lease_access.hpp"
#include "storage/mvcc/head_cache.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/requests/kv_apply.hpp"
#include "storage/requests/range_query.hpp"
#include "test/storage/engine_machine.hpp"
#include "test/support/deadlines.hpp"
#include "test/support/sweep.hpp"
#include "test/support/text_message.hpp"

#include <chrono>
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>
#include <thread>

namespace troupe::mvcc {
namespace {

/// Returns the seeks, point lookups and iterator steps of `read`, including the steps over old
/// versions and tombstones inside RocksDB. A seek or lookup is counted at the memtable.
std::uint64_t engine_steps(const std::function<void()>& read) {
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableTimeExceptForMutex);
  auto& counted = *rocksdb::get_perf_context();
  counted.Reset();
  read();
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  return counted.seek_on_memtable_count + counted.get_from_memtable_count
         + counted.internal_key_skipped_count + counted.internal_delete_skipped_count
         + counted.internal_recent_skipped_count;
}

/// The parameter says whether the history is in table files or in the memtable.
class range_cost : public testing::TestWithParam<bool> {
protected:
  /// Holds the keys of these tests, but no value of `uncached_bytes`.
  static constexpr std::size_t cache_bytes = 512 << 10;
  static constexpr std::size_t uncached_bytes = 1100;

  range_cost() {
    reopen();
  }

  /// Empties the cache.
  void reopen() {
    kv = std::make_unique<store>(*engine, store_options{.range_cache_bytes = cache_bytes});
  }

  static std::string key(char prefix, int number) {
    return prefix + std::to_string(1'000'000 + number);
  }

  static key_range under(char prefix) {
    return key_range::with_prefix({prefix});
  }

  void commit() {
    kv->commit({{1}, kv->applied().index + 1});
  }

  void put(char prefix, int first, int end, std::size_t bytes = 10, int versions = 1) {
    const std::string value(bytes, 'v');
    for (int version = 0; version < versions; ++version)
      for (int i = first; i < end; ++i)
        kv->begin()->put(key(prefix, i), value, {}, false);
    commit();
  }

  void erase(char prefix, int first, int end) {
    for (int i = first; i < end; ++i)
      kv->begin()->delete_range(key_range::of(key(prefix, i), ""));
    commit();
  }

  void run_background_work() {
    if (GetParam())
      kv->flush();
    // RocksDB does not count a lookup in an empty memtable.
    commit();
    while (kv->refine_counts(1000)) {
    }
  }

  /// Returns the steps of one Range request, and sets `response`.
  std::uint64_t list(const key_range& range, int limit = 0, std::int64_t at = 0,
                     bool keys_only = false) {
    etcdserverpb::RangeRequest request;
    request.set_key(range.begin);
    request.set_range_end(*range.end);
    request.set_limit(limit);
    request.set_revision(at);
    request.set_keys_only(keys_only);
    response.Clear();
    read::answer_room room;
    return engine_steps(
      [&] { EXPECT_EQ(read::evaluate(*kv->snapshot(), request, response, room), errc::none); });
  }

  std::uint64_t warm_list(const key_range& range, int limit = 0) {
    for (int i = 0; i < 3; ++i)
      list(range, limit);
    return list(range, limit);
  }

  storage::rocksdb_machine machine;
  /// The default memtable is large enough that only the test flushes it.
  std::unique_ptr<storage::engine> engine =
    std::make_unique<storage::rocksdb_engine>(machine.path("store"), storage::rocksdb_options{});
  std::unique_ptr<store> kv;
  etcdserverpb::RangeResponse response;
};

TEST_P(range_cost, thirty_old_versions_at_most_double_the_steps) {
  put('a', 0, 200, uncached_bytes, 31);
  put('f', 0, 200, uncached_bytes);
  run_background_work();
  const auto fresh = warm_list(under('f'));
  EXPECT_GE(fresh, 200U);
  EXPECT_LE(fresh, 220U);
  EXPECT_GT(list(under('a')), 5 * fresh) << "the first read steps over the history";
  EXPECT_LE(list(under('a')), 2 * fresh);
  EXPECT_EQ(response.kvs_size(), 200);
}

TEST_P(range_cost, count_before_a_restart_reverts_the_later_events) {
  put('a', 0, 5000);
  const auto old = kv->revision();
  erase('a', 1000, 1020);
  put('a', 4990, 5050);
  put('b', 0, 10);
  reopen();
  run_background_work();
  EXPECT_LT(list(under('a'), 1, old), 1000U);
  EXPECT_EQ(response.count(), 5000);
  list(under('a'), 1, old + 5);
  EXPECT_EQ(response.count(), 4995);
}

TEST_P(range_cost, cold_delete_looks_up_no_key_by_itself) {
  put('a', 0, 1024);
  reopen();
  run_background_work();
  engine_steps([&] { EXPECT_EQ(kv->begin()->delete_range(under('a')), 1024); });
  EXPECT_LT(rocksdb::get_perf_context()->get_from_memtable_count, 10U);
}

TEST_P(range_cost, hot_range_takes_no_steps_while_it_is_overwritten) {
  put('a', 0, 200, 100, 31);
  run_background_work();
  EXPECT_EQ(warm_list(under('a')), 0U);
  put('a', 0, 200, 101);
  EXPECT_EQ(list(under('a')), 0U);
  EXPECT_EQ(response.kvs(199).value().size(), 101U);
}

TEST_P(range_cost, compacted_deletions_at_most_double_the_steps) {
  const auto deleted = static_cast<int>(test::sweep(100'000));
  put('d', 0, deleted);
  run_background_work();
  // Otherwise RocksDB's own compactions would soon clean up a store this small.
  const auto keeps_tombstones = engine->snapshot();
  erase('d', 0, deleted);
  for (const char prefix : {'d', 'f'})
    put(prefix, deleted, deleted + 3, uncached_bytes);
  kv->compact(kv->revision());
  commit();
  if (GetParam()) {
    // As in a store so large that the deletions do not justify a rewrite.
    ASSERT_FALSE(kv->remove_history(false, 0).rewritten);
  }
  run_background_work();
  EXPECT_GE(list(under('d'), 1), static_cast<std::uint64_t>(deleted));
  const auto fresh = warm_list(under('f'), 1);
  EXPECT_LE(list(under('d'), 1), 2 * fresh);
  EXPECT_EQ(response.count(), 3);
  EXPECT_EQ(list({"d", key('d', deleted)}, 1), 0U);
}

TEST_P(range_cost, first_key_of_a_queue_takes_constant_steps) {
  constexpr int backlog = 300;
  put('q', 0, backlog);
  list(under('q'));
  for (int i = 0; i < 1000; ++i) {
    put('q', backlog + i, backlog + i + 1);
    ASSERT_LE(list(under('q'), 1), 3U) << i;
    erase('q', i, i + 1);
    // A consumer whose snapshot is from before that deletion.
    ASSERT_LE(list(under('q'), 1, kv->revision() - 1), 3U) << i;
    ASSERT_EQ(response.kvs(0).key(), key('q', i));
    if (i == 500)
      run_background_work();
  }
}

TEST_P(range_cost, pages_at_an_older_revision_skip_history_while_the_range_is_written) {
  constexpr int keys = 600;
  put('p', 0, keys, uncached_bytes, 10);
  run_background_work();
  const auto at = kv->revision();
  int changed = keys;
  const auto list_pages = [&] {
    std::uint64_t steps = 0;
    for (int first = 0; first < keys; first += 100) {
      steps += list({key('p', first), "q"}, 100, at);
      EXPECT_EQ(response.count(), keys - first);
      changed -= 40;
      put('p', changed, changed + 10, uncached_bytes);
      put('p', keys + changed, keys + changed + 5);
      erase('p', changed + 10, changed + 15);
    }
    return steps;
  };
  EXPECT_GT(list_pages(), 8U * keys);
  EXPECT_LE(list_pages(), 2U * keys);
}

TEST_P(range_cost, pages_at_a_revision_before_a_restart_read_each_key_a_few_times) {
  constexpr int keys = 3000;
  put('p', 0, keys);
  const auto at = kv->revision();
  erase('p', 0, 1);
  reopen();
  run_background_work();
  std::uint64_t steps = 0;
  for (int first = 0; first < keys; first += 50) {
    steps += list({key('p', first), "q"}, 50, at);
    ASSERT_EQ(response.count(), keys - first);
  }
  EXPECT_LE(steps, 4U * keys);
  list({"p", "q"}, 1, at - 1);
  EXPECT_EQ(response.count(), keys - 1) << "another revision";
  list({"p", key('p', 1000)}, 1, at);
  EXPECT_EQ(response.count(), 1000) << "another end";
}

TEST_P(range_cost, reads_at_a_revision_before_a_restart_step_over_its_deletions_once) {
  put('d', 0, 3000);
  erase('d', 20, 2980);
  const auto at = kv->revision();
  erase('d', 0, 10);
  reopen();
  run_background_work();
  EXPECT_GT(list(under('d'), 1, at), 3000U);
  EXPECT_LE(list({key('d', 1), "e"}, 30, at), 100U);
  EXPECT_EQ(response.count(), 39);
  list(under('d'), 1, at - 1);
  EXPECT_EQ(response.count(), 41) << "another revision";
}

TEST_P(range_cost, permission_check_of_a_lease_skips_its_deleted_keys) {
  constexpr lease_id lease{1};
  const auth::permissions granted{
    .writable =
      auth::range_union{{std::make_shared<auth::range_set>(std::vector{under('b'), under('d')})}}};
  const auto attach_and_delete = [&](char prefix, int keys) {
    for (int i = 0; i < keys; ++i)
      kv->begin()->put(key(prefix, i), "", lease, false);
    commit();
    erase(prefix, 0, keys);
    run_background_work();
  };
  const auto expect_verdict = [&](const auto& view, bool allowed) {
    const auto steps = engine_steps(
      [&] { EXPECT_EQ(auth::allows_lease(granted, auth::access::write, view, lease), allowed); });
    EXPECT_LE(steps, 200U);
  };
  const auto keeps_tombstones = engine->snapshot();
  attach_and_delete('b', 2000);
  for (const char forbidden : {'a', 'c', 'e'})
    attach_and_delete(forbidden, 10);
  expect_verdict(*kv, true);
  for (const char prefix : {'a', 'b', 'c', 'd', 'e'}) {
    SCOPED_TRACE(prefix);
    const bool allowed = prefix == 'b' || prefix == 'd';
    kv->begin()->put(key(prefix, 5000), "", lease, false);
    expect_verdict(*kv, allowed);
    commit();
    expect_verdict(engine->latest(), allowed);
    kv->begin()->delete_range(under(prefix));
    expect_verdict(*kv, true);
    commit();
  }
}

TEST_P(range_cost, defragmentation_removes_the_deleted_keys_of_a_lease) {
  constexpr lease_id lease{1};
  for (int i = 0; i < 2000; ++i)
    kv->begin()->put(key('a', i), "", lease, false);
  commit();
  erase('a', 0, 1999);
  run_background_work();
  kv->defragment();
  commit();
  EXPECT_LE(engine_steps([&] { EXPECT_EQ(kv->walk_leases().keys_of(lease, 10).size(), 1U); }), 10U);
}

TEST_P(range_cost, flush_leads_to_the_removal_of_many_deleted_keys_of_a_lease) {
  constexpr lease_id lease{1};
  for (int i = 0; i < 5000; ++i)
    kv->begin()->put(key('a', i), "", lease, false);
  commit();
  run_background_work();
  erase('a', 0, 4999);
  kv->flush();
  commit();
  const auto list_keys = [&] { EXPECT_EQ(kv->walk_leases().keys_of(lease, 10).size(), 1U); };
  const auto deadline = std::chrono::steady_clock::now() + test::patience();
  while (engine_steps(list_keys) > 10 && std::chrono::steady_clock::now() < deadline)
    std::this_thread::yield();
  EXPECT_LE(engine_steps(list_keys), 10U);
}

TEST_P(range_cost, counts_and_key_lists_read_no_values) {
  put('a', 0, 600, uncached_bytes);
  run_background_work();
  list(under('a'));
  put('a', 100, 700, uncached_bytes);
  EXPECT_EQ(list(under('a'), 0, 0, /*keys_only=*/true), 0U);
  std::int64_t keys = 0;
  EXPECT_EQ(engine_steps([&] { kv->snapshot()->count(under('a'), kv->revision() - 10, keys); }),
            0U);
  EXPECT_EQ(keys, 690);
}

TEST_P(range_cost, list_of_more_values_than_fit_evicts_no_hot_values) {
  put('h', 0, 100);
  put('l', 0, 1000, 900);
  run_background_work();
  warm_list(under('h'));
  EXPECT_GE(warm_list(under('l')), 1000U);
  EXPECT_EQ(list(under('h')), 0U);
}

TEST_P(range_cost, list_of_more_keys_than_fit_keeps_its_start_cached) {
  put('a', 0, 6000);
  run_background_work();
  for (int i = 0; i < 2; ++i)
    EXPECT_GT(list(under('a'), 0, 0, /*keys_only=*/true), 0U);
  EXPECT_EQ(list({"a", key('a', 2000)}, 0, 0, /*keys_only=*/true), 0U);
}

TEST_P(range_cost, transaction_steps_over_a_deleted_key_once) {
  struct : apply::state_view {
    bool lease_exists(lease_id) const override {
      return false;
    }
  } no_leases;
  put('m', 0, 1001);
  erase('m', 0, 1000);
  run_background_work();
  const auto one_scan = engine_steps([&] {
    engine->latest().visit_versions("m", "n", kv->revision(), [](auto, auto) { return true; });
  });
  std::string reads;
  std::string deletes;
  for (int i = 100; i < 130; ++i) {
    const auto range = "key: 'a' range_end: 'z" + std::to_string(i) + "'";
    reads += "compare { result: GREATER " + range + " } success { request_range { " + range
             + " } } success { request_range { count_only: true " + range + " } }";
    deletes += "success { request_delete_range { " + range + " } }";
  }
  for (const bool writes : {false, true}) {
    reopen();
    auto request = test::parse<etcdserverpb::TxnRequest>(writes ? reads + deletes + reads : reads);
    etcdserverpb::TxnResponse result;
    read::answer_room room;
    const auto steps = engine_steps([&] {
      EXPECT_EQ(writes ? apply::apply(*kv->begin(), request, result, no_leases, room)
                       : apply::evaluate(*kv->snapshot(), request, result, room),
                errc::none);
    });
    ASSERT_TRUE(result.succeeded());
    EXPECT_EQ(result.responses().rbegin()->response_range().count(), writes ? 0 : 1);
    EXPECT_LT(steps, 2 * one_scan);
  }
}

TEST(head_cache, does_not_grow_with_deleted_keys) {
  head_cache heads{1 << 20};
  heads.at("live").is = head_cache::known::present;
  const auto one_key = heads.memory_bytes();
  for (int i = 0; i < 1000; ++i) {
    heads.at(std::to_string(i)).is = head_cache::known::present;
    ASSERT_EQ(heads.at("live").is, head_cache::known::present);
    heads.at(std::to_string(i)).is = head_cache::known::absent;
    ASSERT_EQ(heads.at(std::to_string(i)).is, head_cache::known::absent);
  }
  EXPECT_EQ(heads.memory_bytes(), 2 * one_key);
}

TEST(head_cache, evicts_the_least_recently_used_key_and_keeps_no_huge_one) {
  constexpr std::size_t budget = 8000;
  head_cache heads{budget};
  heads.at("hot").is = head_cache::known::present;
  for (int i = 0; i < 100; ++i) {
    heads.at(std::to_string(i) + std::string(500, 'k')).is = head_cache::known::present;
    ASSERT_EQ(heads.at("hot").is, head_cache::known::present);
    ASSERT_LE(heads.memory_bytes(), budget);
  }
  EXPECT_EQ(heads.at("90" + std::string(500, 'k')).is, head_cache::known::present);
  EXPECT_EQ(heads.at("80" + std::string(500, 'k')).is, head_cache::known::no);
  heads.at(std::string(1001, 'k')).is = head_cache::known::present;
  EXPECT_EQ(heads.at(std::string(1001, 'k')).is, head_cache::known::no);
}

TEST(range_changes, seeks_past_old_versions_and_gives_up_at_its_limit) {
  storage::memory_engine engine;
  store kv{engine};
  for (int i = 0; i < 100; ++i)
    for (const auto* key : {"a", "b"})
      kv.begin()->put(key, "v", {}, false);
  kv.commit({{1}, {1}});
  const auto recent = kv.snapshot()->changes_of({"a", "c"}, 200, 100);
  EXPECT_TRUE(recent.is_complete);
  EXPECT_EQ(recent.revisions, (std::vector<std::int64_t>{-1, 200, 201}));
  EXPECT_EQ(recent.work, (2U * (1 + 8)) + (3 * 8)) << "per key eight old versions and a seek";
  const auto all = kv.snapshot()->changes_of({"a", "c"}, 2, 100);
  EXPECT_FALSE(all.is_complete);
  EXPECT_EQ(all.work, 100U + 8);
}

TEST(scan_meter, counts_each_get_once) {
  storage::memory_engine engine;
  store kv{engine};
  kv.begin()->put("k", "v", {}, false);
  kv.commit({{1}, {1}});
  scan_meter meter;
  const auto view = kv.snapshot(&meter);
  std::optional<key_value> found;
  view->get("k", 2, found);
  view->get_cached("k", 2, 100, found);
  EXPECT_EQ(meter.keys, 2U);
}

INSTANTIATE_TEST_SUITE_P(history, range_cost, testing::Bool(),
                         [](const auto& info) { return info.param ? "flushed" : "in_memtable"; });

} // namespace
} // namespace troupe::mvcc
