#include "storage/engine/rocksdb_write_throttle.hpp"
#include "test/storage/engine_machine.hpp"

#include <atomic>
#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <thread>

namespace troupe::storage {
namespace {

TEST(write_throttle, the_rate_falls_in_small_steps_to_a_floor) {
  const auto micros_per_mib = [](rocksdb_backlog backlog) {
    return backlog.time_for(1 << 20).count();
  };
  EXPECT_EQ(micros_per_mib({.l0_files = 27, .sealed_memtables = 3}), 0);
  for (int files = 28; files < 60; ++files) {
    EXPECT_GT(micros_per_mib({files + 1}), micros_per_mib({files}));
    EXPECT_LT(micros_per_mib({files + 1}), micros_per_mib({files}) * 5 / 4);
  }
  EXPECT_EQ(micros_per_mib({99}), 1'000'000);
  EXPECT_EQ(micros_per_mib({.sealed_memtables = 4}), 1'000'000 / 64);
}

TEST(write_throttle, without_compactions_writes_are_delayed_and_not_stopped) {
  const rocksdb_machine machine;
  std::atomic<int> delays = 0;
  rocksdb_options options;
  options.listener.on_write_stall = [&](write_stall stall) {
    EXPECT_NE(stall.condition, write_stall::stopped);
    delays += stall.cause == "too many L0 files" ? 1 : 0;
  };
  rocksdb_engine store{machine.path("store"), options};
  auto& threads = *rocksdb::Env::Default();
  const auto compaction_threads = threads.GetBackgroundThreads();
  threads.SetBackgroundThreads(0);
  auto write = [&, at = 0](std::size_t bytes) mutable {
    const auto batch = store.make_batch();
    batch->put_version("key", ++at, std::string(bytes, 'v'));
    store.write(*batch);
  };
  for (int files = 0; files < 56; ++files) {
    write(1);
    store.flush();
  }
  // Each further file lowers the rate, until even a slow machine has to wait.
  for (int files = 0; files < 40 && store.statistics().stall_time.count() == 0; ++files) {
    store.flush();
    write(128 << 10);
    write(128 << 10);
  }
  EXPECT_GT(store.statistics().stall_time.count(), 0);
  EXPECT_EQ(store.statistics().stall, write_stall::delayed);
  EXPECT_EQ(delays, 1);
  threads.SetBackgroundThreads(compaction_threads);
  while (store.statistics().stall != write_stall::none)
    std::this_thread::yield();
}

} // namespace
} // namespace troupe::storage
