#include "storage/mvcc/store.hpp"
#include "storage/mvcc/store_summary.hpp"
#include "test/storage/engine_machine.hpp"

#include <gtest/gtest.h>

namespace troupe::mvcc {
namespace {

struct store_summary_test : testing::Test {
  store_summary_test() {
    reopen();
  }

  void reopen() {
    kv = std::make_unique<store>(*engine, store_options{.count = {.bucket_keys = 2}});
  }

  void commit() const {
    kv->commit({{1}, kv->applied().index + 1});
  }

  /// Leaves the keys 100 to 399, and enough obsolete bytes for a summary.
  void fill(std::uint32_t level = summary_feature_level) const {
    kv->raise_feature_level(level);
    for (int key = 100; key < 400; ++key)
      kv->begin()->put(std::to_string(key), "v", {}, false);
    commit();
    while (kv->refine_counts(100)) {
    }
    kv->begin()->put("100", std::string(std::size_t{4} << 20, 'v'), {}, false);
    kv->begin()->put("100", "v", {}, false);
    commit();
    kv->flush();
  }

  std::int64_t count(const key_range& range) const {
    std::int64_t keys = 0;
    EXPECT_EQ(kv->snapshot()->count(range, kv->revision(), keys), errc::none);
    return keys;
  }

  void overwrite_summary(std::string_view record) const {
    const auto batch = engine->make_batch();
    batch->put(storage::family::meta, summary_key, record);
    engine->write(*batch);
  }

  std::optional<storage::version_totals> saved_obsolete() const {
    count_index unused{{}, kv->revision(), false};
    return store_summary{*engine, unused, kv->pin()->state()}.obsolete_at_open();
  }

  storage::memory_machine machine;
  std::unique_ptr<storage::engine> engine = machine.open("store");
  std::unique_ptr<store> kv;
};

TEST_F(store_summary_test, a_start_knows_the_counts_without_a_scan) {
  fill();
  kv->begin()->delete_range({"200", "250"});
  kv->begin()->put("210", "v", {}, false);
  kv->begin()->put("210", "v", {}, false);
  for (const bool compacts : {false, true}) {
    if (compacts)
      kv->compact(kv->revision());
    commit();
    reopen();
    EXPECT_EQ(kv->keys(), 251);
    EXPECT_FALSE(kv->refine_counts(100));
    EXPECT_EQ(count({"150", "390"}), 191);
  }
}

TEST_F(store_summary_test, remembers_obsolete_versions_until_they_are_removed) {
  fill();
  reopen();
  EXPECT_EQ(saved_obsolete().value().count, 2U);
  kv->compact(kv->revision());
  commit();
  EXPECT_TRUE(kv->remove_history(false).rewritten);
  commit();
  EXPECT_EQ(saved_obsolete(), storage::version_totals{});
}

TEST_F(store_summary_test, waits_for_the_feature_level) {
  fill(summary_feature_level - 1);
  std::string record;
  EXPECT_FALSE(engine->latest().get(storage::family::meta, summary_key, record));
}

TEST_F(store_summary_test, reads_format_1_ignores_unusable_records_and_hashes_none) {
  using namespace std::string_literals;
  fill();
  kv->compact(10);
  commit();
  const auto hash = [&] {
    digest_walk walk{engine->latest(), kv->revision(), digest_walk::scope::everything};
    while (!walk.done())
      walk.step(SIZE_MAX);
    return walk.result();
  };
  const auto before = hash();
  // At revision 11: five keys below "105", and five from there on.
  const auto valid = "\1\13\1\0\0\5\0\0\5\0\3"s + "105";
  for (const auto& record :
       {valid, ""s, "\2" + valid.substr(1), "\1\5" + valid.substr(2), valid.substr(0, 12)}) {
    overwrite_summary(record);
    reopen();
    EXPECT_EQ(kv->keys().has_value(), record == valid);
    EXPECT_EQ(count({"", std::nullopt}), 300);
    EXPECT_EQ(hash(), before);
  }
}

} // namespace
} // namespace troupe::mvcc
