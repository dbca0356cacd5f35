#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <rocksdb/listener.h>
#include <rocksdb/rate_limiter.h>

namespace troupe::storage {

/// Has flushes and compactions of RocksDB let others in between: while batches are written, each of
/// its threads rests after every half of a millisecond of work. What it has waited for a processor
/// anyway counts as rest, save a last bit.
///
/// A compaction sleeps longer while a flush runs. Its sleeps shrink as L0 files pile up, so that it
/// catches up before writes stall.
///
/// Linux lets a thread that has just woken wait for some milliseconds behind one that computes, and
/// a put wakes several, one after the other. At half of the rate that two processors can take, the
/// p99 of puts is a third of what it is without the rests.
///
/// These threads ask a rate limiter before they read or write a file, and do not hold the
/// database's lock then.
class rocksdb_pace final : public rocksdb::RateLimiter, public rocksdb::EventListener {
public:
  using clock = std::chrono::steady_clock;
  using nanoseconds = std::chrono::nanoseconds;

  /// RocksDB asks about every so many bytes, if its buffers are so large.
  static constexpr std::size_t piece_bytes = std::size_t{32} << 10;

  /// Of `data`, not compacted yet: between these the rests of compactions shrink to nothing.
  static constexpr int few_flushed_files = 12;
  static constexpr int many_flushed_files = 28;

  /// What one thread has done since its last rest.
  struct stint {
    /// Processor time that the thread had taken by then.
    nanoseconds worked{0};
    clock::time_point began;
  };

  /// Somebody waits for a flush or a compaction, and so for those before it: while this exists none
  /// of them gives way.
  class waiter {
  public:
    explicit waiter(rocksdb_pace& pace) : pace_(pace) {
      ++pace_.waiters_;
    }

    ~waiter() {
      --pace_.waiters_;
    }

    waiter(const waiter&) = delete;
    waiter& operator=(const waiter&) = delete;

  private:
    rocksdb_pace& pace_;
  };

  rocksdb_pace();

  /// Records that a batch is being written. Thread-safe, as is all that follows.
  void wrote(clock::time_point now) {
    last_write_ = now;
  }

  /// So many L0 files of `data` were merged into one by CompactFiles, which notifies no listener.
  void merged_l0_files(std::size_t files) {
    flushed_files_ -= std::min(flushed_files_.load(), static_cast<std::ptrdiff_t>(files) - 1);
  }

  /// How long a thread should rest that has taken `worked` of processor time by now; zero: it goes
  /// on. Begins its next stint with the end of the rest.
  /// @param priority IO_HIGH of a flush, IO_LOW of a compaction, IO_USER of either if writes were
  /// held back when it opened the file.
  nanoseconds rest_of(stint& current, rocksdb::Env::IOPriority priority, nanoseconds worked,
                      clock::time_point now);

  void Request(std::int64_t bytes, rocksdb::Env::IOPriority priority,
               rocksdb::Statistics* statistics) override;

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;

  /// What a compaction has replaced may be gigabytes. It deletes that, or the next flush does, and
  /// rests between the files. A reader that was the last to need them does not rest.
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

  // There is no rate.
  void SetBytesPerSecond(std::int64_t) override {}
  std::int64_t GetSingleBurstBytes() const override;
  std::int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority) const override {
    return 0;
  }
  std::int64_t GetTotalRequests(rocksdb::Env::IOPriority) const override {
    return 0;
  }
  std::int64_t GetBytesPerSecond() const override {
    return 0;
  }

private:
  double rest_per_work(rocksdb::Env::IOPriority priority, clock::time_point now) const;

  std::atomic<int> waiters_ = 0;
  std::atomic<clock::time_point> last_write_;
  std::atomic<clock::time_point> last_flush_work_;
  /// Each compaction of them counts them anew: those of before a restart too.
  std::atomic<std::ptrdiff_t> flushed_files_ = 0;
};

} // namespace troupe::storage
