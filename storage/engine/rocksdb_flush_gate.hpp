#pragma once

#include <atomic>
#include <mutex>
#include <rocksdb/listener.h>
#include <thread>
#include <utility>

namespace troupe::storage {

/// Holds up batches and other flushes while RocksDB chooses what a manual compaction flushes. The
/// choice is over when the first write buffer has been sealed. For a key range that no memtable
/// overlaps, RocksDB seals none, and its first log line is the only sign that the choice is over.
class rocksdb_flush_gate final : public rocksdb::EventListener {
public:
  /// Held by whoever writes a batch.
  std::mutex writing;
  /// Held by whoever flushes; locked before `writing`.
  std::mutex flushing;
  /// A manual flush may replace the memtables at any moment. Set while `writing` is held.
  std::atomic<bool> is_flushing = false;
  /// The memtables may have been replaced since the last batch. Guarded by `writing`.
  bool may_be_empty = true;

  /// Keeps both locks until this thread has sealed a write buffer, or calls `open`.
  void open_when_sealed(std::unique_lock<std::mutex> no_flush,
                        std::unique_lock<std::mutex> no_batch) {
    no_flush_ = std::move(no_flush);
    no_batch_ = std::move(no_batch);
    closed_by_ = std::this_thread::get_id();
  }

  /// Without effect unless this thread keeps the locks.
  void open() {
    if (closed_by_ != std::this_thread::get_id())
      return;
    closed_by_ = std::thread::id{};
    const auto no_flush = std::move(no_flush_);
    const auto no_batch = std::move(no_batch_);
  }

  void OnMemTableSealed(const rocksdb::MemTableInfo&) override {
    open();
  }

private:
  std::atomic<std::thread::id> closed_by_;
  std::unique_lock<std::mutex> no_flush_;
  std::unique_lock<std::mutex> no_batch_;
};

} // namespace troupe::storage
