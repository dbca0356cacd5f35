#include "storage/mvcc/obsolete_versions.hpp"
#include "storage/mvcc/store.hpp"
#include "test/storage/engine_machine.hpp"

#include <algorithm>
#include <fstream>
#include <gtest/gtest.h>
#include <random>

namespace troupe::mvcc {
namespace {

/// Bytes that this process has passed to write calls.
std::uint64_t written_bytes() {
  std::ifstream io{"/proc/self/io"};
  std::uint64_t bytes = 0;
  for (std::string name; io >> name >> bytes;)
    if (name == "wchar:")
      return bytes;
  throw std::runtime_error{"no wchar in /proc/self/io"};
}

/// A RocksDB store with a few large, incompressible values at rest.
class reclaim : public testing::Test {
protected:
  static constexpr int keys = 128;
  static constexpr std::size_t value_bytes = 64 << 10;
  static constexpr std::uint64_t store_bytes = keys * value_bytes;

  reclaim() {
    reopen();
    overwrite(keys);
    kv->defragment();
  }

  void reopen() {
    kv.reset();
    engine.reset();
    engine = machine.open("store");
    kv = std::make_unique<store>(*engine);
  }

  static std::string key_of(int number) {
    return "key" + std::to_string(1000 + number);
  }

  void commit() {
    kv->commit({{1}, kv->applied().index + 1});
  }

  void put(const std::string& key, std::size_t bytes) {
    std::string value(bytes, '\0');
    std::ranges::generate(value, [&] { return static_cast<char>(random()); });
    kv->begin()->put(key, value, {}, false);
    commit();
  }

  void overwrite(int count) {
    for (int i = 0; i < count; ++i)
      put(key_of(i), value_bytes);
  }

  /// Small keys that lie between the large ones.
  void put_small(int count) {
    for (int i = 0; i < count; ++i)
      put(key_of(i % 16 * 8) + "/lease", 300);
  }

  void erase(int count) {
    kv->begin()->delete_range({key_of(0), key_of(count)});
    commit();
  }

  history_removal compact(std::int64_t at) {
    kv->compact(at);
    commit();
    return kv->remove_history(false);
  }

  history_removal compact() {
    return compact(kv->revision());
  }

  /// The size on disk relative to the initial size.
  double size() const {
    return static_cast<double>(engine->sizes().on_disk) / store_bytes;
  }

  std::mt19937 random{1};
  storage::rocksdb_machine machine;
  std::unique_ptr<storage::engine> engine;
  std::unique_ptr<store> kv;
};

TEST_F(reclaim, small_writes_do_not_rewrite_the_store) {
  const auto before = written_bytes();
  for (int round = 0; round < 12; ++round) {
    put_small(100);
    EXPECT_FALSE(compact().rewritten);
  }
  engine->cancel_compactions();
  kv.reset();
  engine.reset();
  EXPECT_LT(written_bytes() - before, store_bytes / 2);
}

TEST_F(reclaim, periodic_flushes_of_small_writes_do_not_rewrite_the_store) {
  const auto before = written_bytes();
  for (int round = 0; round < 12; ++round) {
    put_small(16);
    kv->flush();
  }
  EXPECT_LT(written_bytes() - before, store_bytes / 2);
  std::int64_t count = 0;
  EXPECT_EQ(kv->snapshot()->count({"", std::nullopt}, kv->revision() - 12 * 16 + 5, count),
            errc::none);
  EXPECT_EQ(count, keys + 5) << "merged files keep the history";
}

TEST_F(reclaim, small_flushes_do_not_rewrite_large_l0_files) {
  for (int file = 0; file < 3; ++file) {
    overwrite(keys / 2);
    kv->flush();
  }
  const auto before = written_bytes();
  for (int round = 0; round < 12; ++round) {
    put_small(16);
    kv->flush();
  }
  EXPECT_LT(written_bytes() - before, store_bytes / 2);
}

TEST_F(reclaim, tiny_flushes_do_not_rewrite_a_small_l0_file) {
  constexpr int medium_keys = 256;
  constexpr std::size_t medium_bytes = 1000;
  for (int i = 0; i < keys * 64; ++i) // too small for blob files
    put("large" + std::to_string(i), medium_bytes);
  kv->defragment();
  for (int i = 0; i < medium_keys; ++i)
    put("medium" + std::to_string(i), medium_bytes);
  kv->flush();
  const auto before = written_bytes();
  for (int round = 0; round < 12; ++round) {
    put_small(1);
    kv->flush();
  }
  EXPECT_LT(written_bytes() - before, 2 * medium_keys * medium_bytes);
}

TEST_F(reclaim, index_of_long_keys_is_a_small_part_of_their_files) {
  constexpr std::uint64_t count = 500;
  std::string key(4000, '\0');
  const auto data_bytes = [&] {
    return engine->sizes().on_disk_by_family[index(storage::family::data)];
  };
  const auto before = data_bytes();
  for (std::uint64_t i = 0; i < count; ++i) {
    std::ranges::generate(key, [&] { return static_cast<char>(random()); });
    put(key, 0);
  }
  kv->flush();
  EXPECT_GT(data_bytes() - before, count * key.size());
  EXPECT_LT(data_bytes() - before, count * key.size() * 5 / 4);
}

TEST_F(reclaim, restart_does_not_cause_a_rewrite) {
  put_small(100);
  reopen();
  EXPECT_FALSE(compact().rewritten);
}

TEST_F(reclaim, one_large_delete_among_many_small_keys_frees_its_space) {
  for (int i = 0; i < 2000; ++i)
    put("small" + std::to_string(i), 1);
  compact();
  erase(keys / 2);
  compact();
  EXPECT_LT(size(), 0.55);
}

TEST_F(reclaim, overwrites_free_their_space) {
  overwrite(keys / 2);
  EXPECT_TRUE(compact().rewritten);
  EXPECT_LT(size(), 1.05);
}

TEST_F(reclaim, small_amounts_add_up_over_compactions_and_restarts) {
  erase(keys / 8);
  EXPECT_FALSE(compact().rewritten);
  reopen();
  erase(keys / 5);
  EXPECT_FALSE(compact().rewritten);
  erase(keys / 3);
  EXPECT_TRUE(compact().rewritten);
  EXPECT_LT(size(), 0.7);
}

TEST_F(reclaim, delete_before_a_restart_frees_its_space) {
  erase(keys / 2);
  reopen();
  compact();
  EXPECT_LT(size(), 0.55);
}

TEST_F(reclaim, history_above_the_compaction_revision_is_not_reclaimable) {
  put_small(32);
  const auto before_delete = kv->revision();
  erase(keys);
  EXPECT_FALSE(compact(before_delete).rewritten);
  compact();
  EXPECT_LT(size(), 0.05);
}

TEST_F(reclaim, full_store_reclaims_what_an_earlier_process_left) {
  erase(keys / 8);
  compact();
  reopen();
  EXPECT_GT(size(), 1.0);
  EXPECT_TRUE(kv->remove_history(true).rewritten);
  EXPECT_LT(size(), 0.9);
  EXPECT_FALSE(kv->remove_history(true).rewritten) << "nothing is left to reclaim";
}

TEST(obsolete_versions, splits_an_interval_at_the_floor_and_loses_nothing) {
  obsolete_versions tracked;
  tracked.append({10, 11, {1, 1 << 20}});
  tracked.prepend({0, 10, {10, 1000}});
  EXPECT_EQ(tracked.take_through(5), (storage::version_totals{5, 500}));
  EXPECT_EQ(tracked.take_through(5), storage::version_totals{});
  EXPECT_EQ(tracked.take_through(10), (storage::version_totals{5, 500}));
  EXPECT_EQ(tracked.take_through(11), (storage::version_totals{1, 1 << 20}));
}

TEST(obsolete_versions, merges_small_neighbours_and_keeps_large_ones_apart) {
  obsolete_versions versions;
  versions.append({0, 10, {10, 10}});
  versions.append({10, 20, {30, 30}});
  versions.append({20, 30, {1, 1 << 20}});
  EXPECT_EQ(versions.take_through(10).count, 20U);
  EXPECT_EQ(versions.take_through(20), (storage::version_totals{20, 20}));
}

TEST(history_removal, reports_what_a_delete_frees_and_rewrites_only_once) {
  storage::memory_engine engine;
  store kv{engine};
  kv.begin()->put("large", std::string(10'000, 'v'), {}, false);
  kv.begin()->put("k", "value", {}, false);
  kv.begin()->delete_range(key_range::of("k", {}));
  kv.compact(4);
  kv.commit({{1}, {1}});
  const auto first = kv.remove_history(false);
  EXPECT_EQ(first.released, (storage::version_totals{2, 7}));
  EXPECT_EQ(first.reclaimable_bytes, 7U + (2 * 16));
  EXPECT_TRUE(kv.remove_history(true).rewritten);
  EXPECT_FALSE(kv.remove_history(true).rewritten);
}

} // namespace
} // namespace troupe::mvcc
