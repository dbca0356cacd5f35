// Compares reads through the range cache with reads from the engine alone.
#include "storage/mvcc/range_scan.hpp"
#include "storage/mvcc/store.hpp"
#include "test/storage/engine_machine.hpp"
#include "test/support/sweep.hpp"

#include <gtest/gtest.h>
#include <random>
#include <thread>

namespace troupe::mvcc {
namespace {

/// A store with a small cache, and random operations on it.
class cache_trial {
public:
  cache_trial(storage::engine_kind kind, std::uint64_t seed)
      : seed_(seed), random_(seed), machine_(storage::make_machine(kind)) {
    open();
  }

  /// Other reads and writes also run in the middle of a scan, as other threads' would.
  void step(int depth = 0) {
    const auto choice = random_() % 100;
    if (choice < 30)
      write();
    else if (choice == 30 && random_() % 3 == 0)
      compact();
    else
      compare(random_, [&] {
        if (depth < 2 && random_() % 16 == 0)
          step(depth + 1);
      });
  }

  /// Continues on a checkpoint, as a member does after it has received a snapshot.
  void install_snapshot() {
    directory_ += '+';
    store_->checkpoint(machine_->path(directory_));
    write();
    store_.reset();
    open();
  }

  /// Thread-safe. Calls `between` after each key of the cached scan, and in its pauses.
  void compare(std::mt19937_64& random, const std::function<void()>& between) const {
    scan_meter meter{.pause_at = 1};
    meter.pause = [&] {
      meter.pause_at = meter.work() + 1 + (random() % (8 * scan_meter::work_per_key));
      between();
    };
    const auto view = store_->snapshot(&meter);
    const auto lag = static_cast<std::int64_t>(random() % (1U << (random() % 4 * 2)));
    const auto at = std::max({view->revision() - lag, view->compacted(), std::int64_t{1}});
    const key_range range{key(random),
                          random() % 3 == 0 ? std::nullopt : std::optional{key(random)}};
    const auto limit = 1 + (random() % 30);
    const bool needs_values = random() % 4 != 0;
    const auto hash = [needs_values](const key_value_view& kv) {
      return hash_of(needs_values ? kv : kv.without_value()) + kv.value_bytes();
    };
    std::vector<std::uint64_t> expected;
    std::vector<std::uint64_t> shown;
    std::int64_t count = 0;
    const auto expect = [&](std::string_view key, std::string_view record) {
      key_head head;
      record.remove_prefix(decode_head(record, head));
      expected.push_back(
        hash({key, record, head.create_revision, head.mod_revision, head.version, head.lease}));
      return true;
    };
    const auto show = [&](const key_value_view& kv) {
      between();
      shown.push_back(hash(kv));
      return shown.size() < limit;
    };
    const bool is_compacted =
      !range.empty()
      && engine_->latest().visit_versions(range.begin, range.end, at, expect)
           == storage::read_view::found::below_floor;
    for (const auto error :
         {is_compacted ? errc::compacted : errc::none, view->scan(range, at, needs_values, show),
          view->count(range, at, count)})
      if (error != errc::none) {
        EXPECT_TRUE(error == errc::compacted && at < engine_->floor() && at < view->revision())
          << "seed " << seed_;
        return;
      }
    EXPECT_EQ(count, std::ssize(expected)) << "seed " << seed_;
    expected.resize(std::min<std::size_t>(expected.size(), limit));
    EXPECT_EQ(shown, expected) << "seed " << seed_;
  }

private:
  static std::string key(std::mt19937_64& random) {
    const auto number = random() % 60;
    return static_cast<char>('a' + (number / 3)) + std::string(number % 3, '\0');
  }

  void open() {
    engine_ = machine_->open(directory_);
    store_ = std::make_unique<store>(
      *engine_, store_options{.count = {.bucket_keys = 4},
                              .range_cache_bytes = std::size_t{2000} << (random_() % 9),
                              .range_page_keys = 1 + (random_() % 12)});
  }

  void write() {
    for (auto left = random_() % 30 == 0 ? 40 : 1 + (random_() % 2); left > 0; --left) {
      const auto txn = store_->begin();
      auto changed = key(random_);
      for (auto ops = 1 + (random_() % 4); ops > 0; --ops) {
        if (random_() % 2 == 0)
          changed = key(random_);
        const auto bits = random_();
        if (random_() % 3 != 0)
          txn->put(changed, std::string(bits % 5 * (bits % 300), static_cast<char>(bits)),
                   lease_id{static_cast<std::int64_t>(bits % 3)}, false);
        else
          txn->delete_range(key_range::of(changed, bits % 20 == 0 ? key(random_) : ""));
      }
    }
    store_->commit({{1}, store_->applied().index + 1});
    store_->refine_counts(10);
  }

  void compact() {
    const auto at = store_->revision() - static_cast<std::int64_t>(random_() % 10);
    if (at > store_->compacted())
      store_->compact(at);
    write();
    store_->remove_history(random_() % 2 == 0);
  }

  const std::uint64_t seed_;
  std::mt19937_64 random_;
  std::string directory_ = "store";
  std::unique_ptr<storage::engine_machine> machine_;
  std::unique_ptr<storage::engine> engine_;
  std::unique_ptr<store> store_;
};

class range_cache_trials : public testing::TestWithParam<storage::engine_kind> {
protected:
  static void run(std::uint64_t seeds, unsigned readers) {
    for (std::uint64_t seed = 1; seed <= test::sweep(seeds); ++seed) {
      cache_trial trial{GetParam(), seed};
      for (int round = 0; round < 3; ++round, trial.install_snapshot()) {
        std::vector<std::jthread> threads(readers);
        for (unsigned i = 0; i < readers; ++i)
          threads[i] = std::jthread{[&, i](const std::stop_token& stop) {
            for (std::mt19937_64 random{(seed * readers) + i}; !stop.stop_requested();)
              trial.compare(random, std::this_thread::yield);
          }};
        for (int i = 0; i < 200; ++i)
          trial.step();
        threads.clear();
        if (HasFailure())
          return;
      }
    }
  }
};

TEST_P(range_cache_trials, interleaved_reads_agree_with_the_engine) {
  run(GetParam() == storage::engine_kind::memory ? 100 : 5, 0);
}

TEST_P(range_cache_trials, concurrent_reads_agree_with_the_engine) {
  run(5, 2);
}

INSTANTIATE_TEST_SUITE_P(both, range_cache_trials,
                         testing::Values(storage::engine_kind::memory,
                                         storage::engine_kind::rocksdb),
                         [](const auto& info) { return storage::kind_name(info.param); });

/// The keys "a" to "c" at revision 4, each in a page of its own.
class cached_range : public testing::Test {
protected:
  cached_range() {
    for (const auto* key : {"a", "b", "c"})
      kv.begin()->put(key, "v", {}, false);
    kv.commit({{1}, {1}});
  }

  errc visit_during_compaction(std::int64_t at) {
    return kv.snapshot()->visit(all, at, [&](const key_value_view&) {
      kv.begin()->put("c", "later", {}, false);
      kv.compact(kv.revision() - 1);
      kv.commit({{1}, {1}});
      kv.remove_history(true);
      return true;
    });
  }

  const key_range all{"a", "z"};
  const key_visitor ignore = [](const key_value_view&) { return true; };
  storage::memory_engine engine;
  store kv{engine, {.range_page_keys = 1}};
};

TEST_F(cached_range, compaction_interrupts_only_a_scan_of_an_older_revision) {
  kv.snapshot()->visit(all, 4, ignore);
  EXPECT_EQ(visit_during_compaction(4), errc::none);
  EXPECT_EQ(visit_during_compaction(kv.revision() - 1), errc::compacted);
}

TEST_F(cached_range, key_that_the_engine_lost_is_reported_as_corruption) {
  kv.snapshot()->visit(all, 4, ignore);
  const auto batch = engine.make_batch();
  batch->erase_version("b", 4);
  engine.write(*batch);
  EXPECT_THROW(kv.snapshot()->visit(all, 4, ignore), storage::storage_error);
}

TEST_F(cached_range, failed_scan_is_not_cached) {
  range_cache cache{1 << 20, 8, 3};
  engine.raise_floor(4);
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(range_scan(engine.latest(), cache, 3, scan_fields::all, ignore, nullptr).run(all),
              errc::compacted);
}

TEST(history_cache, is_not_replaced_while_a_reader_holds_it) {
  range_cache cache{1 << 20, 8, 100};
  auto first = cache.history(10);
  EXPECT_EQ(cache.history(20)->key_budget_bytes(), 0U);
  EXPECT_EQ(cache.history(10), first);
  const std::weak_ptr<range_cache> released = std::exchange(first, nullptr);
  EXPECT_GT(cache.history(20)->key_budget_bytes(), 0U);
  EXPECT_TRUE(released.expired());
}

TEST_F(cached_range, history_cache_is_dropped_only_when_it_falls_out_of_use) {
  range_cache cache{1 << 20, 8, 4};
  range_scan{engine.latest(), cache, 4, scan_fields::all, ignore, nullptr}.run(all);
  const std::weak_ptr<range_cache> history = cache.history(2);
  for (int batch = 1; batch <= 10'000; ++batch) {
    kv.begin()->put("a", "v", {}, false);
    cache.apply(kv.commit({{1}, {1}}), {});
    if (batch <= 5000 && batch % 1000 == 0) {
      ASSERT_EQ(cache.history(2), history.lock());
    }
  }
  EXPECT_TRUE(history.expired());
}

TEST_F(cached_range, memory_stays_within_the_budget) {
  constexpr std::size_t budget = 64 << 10;
  range_cache cache{budget, 8, 4};
  std::mt19937 random{1};
  const auto prefix = [&] { return std::to_string(10 + (random() % 90)); };
  std::size_t most = 0;
  for (int i = 0; i < 1000; ++i) {
    const std::string padding(i % 200 == 0 ? budget : random() % 10, 'k');
    const std::string value(random() % 3000, 'v');
    kv.begin()->put(prefix() + padding, value, {}, false);
    cache.apply(kv.commit({{1}, {1}}), {});
    most = std::max(most, cache.memory_bytes());
    const auto range = key_range::with_prefix(prefix());
    for (int again = 0; again < 3; ++again) {
      range_scan{engine.latest(), cache, kv.revision(), scan_fields::all, ignore, nullptr}.run(
        range);
      most = std::max(most, cache.memory_bytes());
    }
  }
  EXPECT_LE(most, budget);
  EXPECT_GT(most, budget / 2);
}

} // namespace
} // namespace troupe::mvcc
