#include "storage/engine/engine.hpp"
#include "storage/engine/rocksdb_pace.hpp"

#include <ctime>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <thread>

namespace troupe::storage {
namespace {

using namespace std::chrono_literals;
using std::chrono::nanoseconds;

class rocksdb_pace_test : public testing::Test {
protected:
  rocksdb_pace_test() {
    // The day before was rest enough.
    EXPECT_EQ(rest_after(1ms), 200us);
  }

  /// A thread computes for `work`, beside which it has waited for a processor, and then asks.
  nanoseconds rest_after(nanoseconds work, nanoseconds waiting = 0ns) {
    worked_ += work;
    now_ += waiting + work;
    if (somebody_writes)
      pace.wrote(now_);
    const auto rest = pace.rest_of(current_, priority, worked_, now_);
    now_ += rest;
    return rest;
  }

  void flush(family which, int times) {
    rocksdb::FlushJobInfo info;
    info.cf_name = name(which);
    for (int i = 0; i < times; ++i)
      pace.OnFlushCompleted(nullptr, info);
  }

  rocksdb::CompactionJobInfo begin_compaction(family which, int level, int files) {
    rocksdb::CompactionJobInfo info{};
    info.cf_name = name(which);
    info.base_input_level = level;
    info.input_file_infos.assign(files, {0, 0, 0});
    info.input_file_infos.push_back({1, 0, 0});
    pace.OnCompactionBegin(nullptr, info);
    return info;
  }

  rocksdb_pace pace;
  rocksdb::Env::IOPriority priority = rocksdb::Env::IO_LOW;
  bool somebody_writes = true;

private:
  rocksdb_pace::stint current_;
  nanoseconds worked_ = 1h;
  rocksdb_pace::clock::time_point now_{24h};
};

TEST_F(rocksdb_pace_test, a_compaction_rests_twice_as_long_as_it_has_worked) {
  EXPECT_EQ(rest_after(600us), 1200us);
  EXPECT_EQ(rest_after(300us), 0us);
  EXPECT_EQ(rest_after(300us), 1200us);
}

TEST_F(rocksdb_pace_test, waiting_for_a_processor_counts_as_rest_but_not_as_all) {
  EXPECT_EQ(rest_after(1ms, 400us), 1600us);
  EXPECT_EQ(rest_after(1ms, 5ms), 200us);
  EXPECT_EQ(rest_after(1ms), 2ms);
}

TEST_F(rocksdb_pace_test, is_asked_before_reads_too) {
  EXPECT_TRUE(pace.IsRateLimited(rocksdb::RateLimiter::OpType::kRead));
}

TEST_F(rocksdb_pace_test, no_rest_is_long) {
  EXPECT_EQ(rest_after(1s), 50ms);
}

TEST_F(rocksdb_pace_test, nobody_rests_while_nobody_writes) {
  somebody_writes = false;
  EXPECT_EQ(rest_after(4ms), 8ms);
  EXPECT_EQ(rest_after(9ms), 0ms);
  EXPECT_EQ(rest_after(1s), 0ms);
  somebody_writes = true;
  EXPECT_EQ(rest_after(1ms), 2ms);
}

TEST_F(rocksdb_pace_test, nobody_rests_for_whom_writes_wait) {
  priority = rocksdb::Env::IO_USER;
  EXPECT_EQ(rest_after(1ms), 0ms);
}

TEST_F(rocksdb_pace_test, a_compaction_gives_way_to_a_flush) {
  priority = rocksdb::Env::IO_HIGH;
  EXPECT_EQ(rest_after(1ms), 1500us);
  priority = rocksdb::Env::IO_LOW;
  EXPECT_EQ(rest_after(500us), 8ms);
  EXPECT_EQ(rest_after(500us), 1ms);
}

TEST_F(rocksdb_pace_test, an_awaited_compaction_does_not_yield_to_a_flush) {
  const rocksdb_pace::waiter waiter{pace};
  priority = rocksdb::Env::IO_HIGH;
  EXPECT_EQ(rest_after(1ms), 1500us);
  priority = rocksdb::Env::IO_LOW;
  EXPECT_EQ(rest_after(500us), 1ms);
}

TEST_F(rocksdb_pace_test, rests_shrink_as_flushed_files_pile_up) {
  flush(family::lease, 28);
  flush(family::data, 12);
  EXPECT_EQ(rest_after(1ms), 2ms);
  flush(family::data, 8);
  EXPECT_EQ(rest_after(1ms), 1ms);
  flush(family::data, 8);
  EXPECT_EQ(rest_after(1ms), 0ms);
}

TEST_F(rocksdb_pace_test, flushed_files_count_until_they_are_compacted) {
  begin_compaction(family::lease, 0, 28);
  begin_compaction(family::data, 5, 28);
  EXPECT_EQ(rest_after(1ms), 2ms);
  auto failed = begin_compaction(family::data, 0, 28);
  failed.status = rocksdb::Status::NoSpace();
  pace.OnCompactionCompleted(nullptr, failed);
  pace.OnCompactionCompleted(nullptr, begin_compaction(family::data, 5, 8));
  EXPECT_EQ(rest_after(1ms), 0ms);
  const auto again = begin_compaction(family::data, 0, 28);
  flush(family::data, 20);
  pace.OnCompactionCompleted(nullptr, again);
  EXPECT_EQ(rest_after(1ms), 1ms);
}

long sleeps_of_thread() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_nvcsw;
}

/// Each file takes a millisecond of processor time.
long sleeps_while_deleting(rocksdb_pace& pace, int files) {
  const auto before = sleeps_of_thread();
  for (int i = 0; i < files; ++i) {
    for (const auto end = std::clock() + CLOCKS_PER_SEC / 1000; std::clock() < end;)
      continue;
    pace.OnTableFileDeleted({});
  }
  return sleeps_of_thread() - before;
}

TEST_F(rocksdb_pace_test, a_flush_rests_between_the_files_it_deletes_and_a_reader_does_not) {
  pace.wrote(rocksdb_pace::clock::now() + 48h); // Writes go on, however slow the machine is.
  std::thread{[&] {
    EXPECT_LT(sleeps_while_deleting(pace, 40), 20);
    pace.Request(1, rocksdb::Env::IO_HIGH, nullptr);
    EXPECT_GT(sleeps_while_deleting(pace, 40), 20);
  }}.join();
}

} // namespace
} // namespace troupe::storage
