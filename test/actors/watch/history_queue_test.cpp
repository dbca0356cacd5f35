#include "actors/watch/events/event_encoding.hpp"
#include "actors/watch/history/history_queue.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "test/support/sweep.hpp"

#include <gtest/gtest.h>
#include <list>
#include <random>
#include <string>
#include <vector>

namespace troupe::watch {
namespace {

/// Watches that resume together, on RocksDB.
struct resumed_watches : testing::Test {
  struct resumed {
    history_query query;
    std::vector<std::string> encoded = {};
    errc error = errc::none;
    bool is_queued = false;

    bool is_done() const {
      return error != errc::none || query.window.first > query.window.last;
    }
  };

  void commit() {
    store.commit({{1}, applied = applied + 1});
  }

  void put(const std::string& key) {
    store.begin()->put(key, "value", {}, false);
    commit();
  }

  void write_other_keys(int count) {
    for (int i = 0; i < count; ++i)
      store.begin()->put("other/" + std::to_string(i), "value", {}, false);
    commit();
  }

  resumed& resume(const std::string& prefix, std::int64_t first) {
    return watches.emplace_back(
      resumed{{{mvcc::key_range::with_prefix(prefix)}, {first, store.revision(), 4096}}});
  }

  /// Returns false when all watches are done.
  bool step(history_core& core) {
    for (auto& x : watches) {
      if (x.is_done() || std::exchange(x.is_queued, true))
        continue;
      queue.add(x.query, [&x](history_core::part&& part) {
        x.is_queued = false;
        x.error = part.error;
        if (x.error != errc::none)
          return;
        ASSERT_GE(part.last, x.query.window.first);
        ASSERT_LE(part.last, x.query.window.last);
        x.query.window.first = part.last + 1;
        for (const auto& event : part.events.batch->events)
          x.encoded.emplace_back(
            (x.query.interest.previous ? event.encoded_with_previous : event.encoded).view());
      });
    }
    const bool has_work = !queue.empty();
    queue.step(core);
    return has_work;
  }

  void finish(history_core& core) {
    while (step(core)) {
    }
  }

  std::vector<std::string> plain_scan(const history_query& query) {
    std::vector<std::string> result;
    const auto& wanted = query.interest;
    const auto view = store.snapshot();
    view->visit_events(query.window.first, query.window.last, [&](mvcc::event&& change) {
      const bool is_put = change.kind == mvcc::event::type::put;
      if (!wanted.keys.contains(change.kv.key) || !(is_put ? wanted.puts : wanted.deletions))
        return true;
      std::optional<mvcc::key_value> before;
      if (wanted.previous && has_previous(change))
        view->get(change.kv.key, change.at.main - 1, before);
      result.emplace_back(encode_event(change, before ? &*before : nullptr).view());
      return true;
    });
    return result;
  }

  /// The cache holds a tenth of 20,000 keys, and every range with keys is scanned for.
  static constexpr history_limits scanning{
    .cache_bytes = 200'000, .block_bytes = 10'000, .turn_work = 100, .max_versions = 1};

  temporary_directory directory{std::filesystem::temp_directory_path(), "troupe_resume_"};
  storage::rocksdb_engine engine{directory.path(), {}};
  mvcc::store store{engine};
  log_index applied;
  history_queue queue;
  std::list<resumed> watches;
};

TEST_F(resumed_watches, values_that_are_read_ahead_are_those_of_their_revisions) {
  for (int round = 0; round < 5; ++round) {
    const auto txn = store.begin();
    for (int i = round; i < 600; i += round + 1)
      txn->put("key/" + std::to_string(i * 7 % 600), std::string(1 + (i * 3), "abcde"[round]), {},
               false);
    txn->delete_range(mvcc::key_range::with_prefix("key/1" + std::to_string(round)));
  }
  commit();
  for (const auto& [prefix, last] : {std::pair{"key/", 6}, {"key/", 3}, {"key/2", 6}}) {
    for (const std::size_t max_bytes : {4096, 1 << 20}) {
      history_core core{store, {.max_versions = 1}};
      auto& x = resume(prefix, 2);
      x.query.encoded_only = true;
      x.query.window = {2, last, max_bytes};
      const auto expected = plain_scan(x.query);
      finish(core);
      EXPECT_EQ(x.encoded, expected);
      EXPECT_EQ(core.events_read(), expected.size()) << "each is read once, and no other";
    }
  }
}

TEST_F(resumed_watches, unchanged_keys_and_ranges_read_no_event) {
  for (int i = 0; i < 1000; ++i)
    put("once_busy/" + std::to_string(i % 3));
  put("deleted");
  store.begin()->delete_range(mvcc::key_range::of("deleted", ""));
  const auto first = store.revision() + 1;
  write_other_keys(5000);
  for (const auto* prefix : {"once_busy/", "once_busy/1", "deleted", "never"}) {
    resume(prefix, first);
    resume(prefix, first).query.interest.keys = mvcc::key_range::of(prefix, "");
  }
  history_core core{store};
  finish(core);
  EXPECT_EQ(core.keys_read(), 0U);
  EXPECT_TRUE(std::ranges::all_of(watches, [](const auto& x) { return x.error == errc::none; }));
}

TEST_F(resumed_watches, a_small_range_reads_only_around_its_own_changes) {
  write_other_keys(5000);
  put("own/key");
  write_other_keys(5000);
  store.begin()->delete_range(mvcc::key_range::with_prefix("own/"));
  write_other_keys(5000);
  const auto& own = resume("own/", 2);
  history_core core{store};
  finish(core);
  EXPECT_EQ(own.encoded.size(), 2U);
  EXPECT_EQ(core.events_read(), 2U);
  EXPECT_LT(core.keys_read(), 100U);
}

TEST_F(resumed_watches, large_ranges_share_a_pass_from_different_revisions) {
  write_other_keys(20'000);
  for (int i = 0; i < 100; ++i)
    put(std::to_string(i / 2) + "/" + std::to_string(i));
  for (int i = 0; i < 50; ++i)
    resume(std::to_string(i) + "/", 2 + (i * 7919 % 20'000));
  history_core core{store, scanning};
  finish(core);
  for (const auto& x : watches)
    EXPECT_EQ(x.encoded.size(), 2U);
  EXPECT_EQ(core.events_read(), 100U);
  EXPECT_GE(core.keys_read(), 20'000U);
  EXPECT_LE(core.keys_read(), 2 * 20'000U);
}

TEST_F(resumed_watches, recent_and_quiet_watches_do_not_wait_for_the_pass) {
  write_other_keys(20'000);
  for (int i = 0; i < 20; ++i)
    resume("other/", 2 + (i * 500));
  history_core core{store, scanning};
  step(core);
  const auto& quiet = resume("quiet", 5000);
  const auto& recent = resume("other/", store.revision() - 1);
  step(core);
  EXPECT_EQ(recent.encoded.size(), 2U);
  EXPECT_TRUE(quiet.is_done());
  EXPECT_LT(core.keys_read(), 2000U);
}

TEST_F(resumed_watches, share_a_large_transaction_from_different_revisions) {
  write_other_keys(10'000);
  store.begin()->delete_range(mvcc::key_range::with_prefix("other/"));
  const auto deletion = store.revision();
  write_other_keys(5);
  history_core core{store};
  std::vector<watch_events> parts;
  for (const int distance : {1, 3}) {
    history_query query{{}, {deletion - distance, deletion + distance, 4096}};
    query.window.first = core.read(query).last + 1;
    parts.push_back(core.read(query).events);
  }
  EXPECT_EQ(parts[0].size(), 10'000U);
  EXPECT_EQ(parts[0].batch, parts[1].batch);
}

TEST_F(resumed_watches, match_a_plain_scan_of_random_histories) {
  for (std::uint64_t seed = 0; seed < test::sweep(50); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random{seed};
    const auto below = [&](std::int64_t n) {
      return static_cast<std::int64_t>(random() % static_cast<std::uint64_t>(n));
    };
    // Low keys are busy, and high ones quiet.
    const auto key = [&] { return std::to_string(10 + below(1 + below(60))); };
    const auto range = [&] { return mvcc::key_range::of(key(), below(3) == 0 ? key() : ""); };
    history_core core{store,
                      {.cache_bytes = below(2) == 0 ? 4'000U : 1'000'000U,
                       .block_bytes = 1 + (random() % 100'000),
                       .turn_work = 1 + (random() % 300),
                       .max_versions = 1 + (random() % 100)}};
    for (int round = 0; round < 20; ++round) {
      for (auto txns = below(30); txns > 0; --txns) {
        const auto txn = store.begin();
        for (auto writes = 1 + below(1 + below(6)); writes > 0; --writes)
          if (below(3) == 0)
            txn->delete_range(range());
          else
            txn->put(key(), std::to_string(random()), {}, false);
      }
      if (below(8) == 0 && store.compacted() < store.revision())
        store.compact(store.revision() - below(store.revision() - store.compacted()));
      commit();
      if (below(4) == 0)
        store.remove_history(true);

      const auto floor = std::max<std::int64_t>(store.compacted(), 2);
      std::vector<std::pair<errc, std::vector<std::string>>> expected;
      watches.clear();
      for (int i = 0; i < 30; ++i) {
        const auto first = floor - 1 + below(below(3) == 0 ? 2 : store.revision() - floor + 2);
        auto& query = resume("", first).query;
        // A previous value that was cached before its compaction is still delivered.
        query.interest = {range(), below(5) != 0, below(5) != 0, first > floor && below(2) == 0};
        query.window.max_bytes = random() % 500;
        query.encoded_only = below(2) == 0;
        expected.emplace_back(first < store.compacted() ? errc::compacted : errc::none,
                              plain_scan(query));
      }
      finish(core);
      auto next = expected.begin();
      for (const auto& x : watches)
        ASSERT_EQ(std::pair(x.error, x.encoded), *next++) << "round " << round;
    }
  }
}

} // namespace
} // namespace troupe::watch
