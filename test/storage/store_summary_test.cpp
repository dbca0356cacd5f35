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
  void fill() const {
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
       {valid, ""s, "\2" + valid.substr(1), "\1\5" + valid.substr(2), valid.substr(0, 12),
        valid.substr(0, 5), valid + "\1\4\0"s, valid + "\1\3\0"s, valid.substr(0, 7) + "\1x"s}) {
    overwrite_summary(record);
    reopen();
    EXPECT_EQ(kv->keys().has_value(), record == valid);
    EXPECT_EQ(count({"", std::nullopt}), 300);
    EXPECT_EQ(hash(), before);
  }
}

TEST_F(store_summary_test, is_not_used_if_the_later_events_contradict_it) {
  using namespace std::string_literals;
  kv->begin()->put("k", "v", {}, false);
  kv->begin()->delete_range({});
  commit();
  for (const bool loses_event : {false, true}) {
    overwrite_summary("\1\2\1\0\0"s + (loses_event ? '\1' : '\0') + "\0\0"s);
    const auto batch = engine->make_batch();
    if (loses_event)
      batch->erase(storage::family::events, event_key{{3, 0}}.view());
    engine->write(*batch);
    EXPECT_EQ(saved_obsolete(), std::nullopt);
  }
}

TEST_F(store_summary_test, is_written_after_16_mib_of_changes_or_a_compaction_beyond_it) {
  count_index counts{{}, 1, true};
  store_summary summary{*engine, counts, {}};
  const std::vector<event> mebibyte(1024);
  store_state state;
  const auto writes = [&](std::span<const event> events) {
    overwrite_summary("old");
    ++state.revision;
    summary.on_commit(state, events, {});
    std::string record;
    return engine->latest().get(storage::family::meta, summary_key, record) && record != "old";
  };
  summary.on_reclaimed({});
  for (int round = 1; round <= 32; ++round)
    ASSERT_EQ(writes(mebibyte), round % 16 == 0) << round;
  state.compacted = state.revision;
  EXPECT_FALSE(writes({}));
  state.compacted = state.revision;
  EXPECT_TRUE(writes({}));
  summary.on_measured({});
  EXPECT_TRUE(writes({}));
  EXPECT_FALSE(writes({}));
}

TEST_F(store_summary_test, keeps_the_result_of_a_scan_for_obsolete_versions) {
  fill();
  const auto batch = engine->make_batch();
  batch->erase(storage::family::meta, summary_key);
  engine->write(*batch);
  reopen();
  while (kv->refine_counts(100)) {
  }
  kv->compact(2);
  commit();
  EXPECT_FALSE(kv->remove_history(false).rewritten);
  kv->begin()->put("large", std::string(std::size_t{12} << 20, 'v'), {}, false);
  commit();
  EXPECT_EQ(saved_obsolete().value().count, 2U);
}

} // namespace
} // namespace troupe::mvcc
