#include "storage/engine/rocksdb_pace.hpp"

#include "storage/engine/engine.hpp"

#include <algorithm>
#include <ctime>
#include <limits>
#include <optional>
#include <thread>

namespace troupe::storage {

namespace {

using namespace std::chrono_literals;

constexpr auto shortest_stint = 500us;

/// Also of a thread that has waited for long itself: else it computes on until Linux takes the
/// processor from it, which is much later.
constexpr auto shortest_rest = 200us;

/// Some work writes nothing for long, and whoever closes the store waits for its end.
constexpr auto longest_rest = 50ms;

/// Writes, or a flush, are over when nothing was heard of them for so long.
constexpr auto over_after = 10ms;

// Rest for each unit of work. A slower flush would not be done when the next one is due.
constexpr double rest_of_flush = 1.5;
constexpr double rest_of_compaction = 2;
constexpr double rest_beside_flush = 16;

/// What this thread last asked with; empty unless it flushes or compacts.
thread_local std::optional<rocksdb::Env::IOPriority> priority_of_thread;

std::ptrdiff_t flushed_files_of(const rocksdb::CompactionJobInfo& info) {
  if (info.cf_name != name(family::data) || info.base_input_level != 0)
    return 0;
  // RocksDB 7.8 counts these levels from the first that the compaction takes.
  return std::ranges::count(info.input_file_infos, 0, &rocksdb::CompactionFileInfo::level);
}

rocksdb_pace::nanoseconds processor_time_of_thread() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
}

} // namespace

// Reads too: a compaction that drops what it reads writes nothing for long.
rocksdb_pace::rocksdb_pace() : RateLimiter(Mode::kAllIo) {}

double rocksdb_pace::rest_per_work(rocksdb::Env::IOPriority priority, clock::time_point now) const {
  if (priority == rocksdb::Env::IO_USER || now >= last_write_.load() + over_after)
    return 0;
  if (priority == rocksdb::Env::IO_HIGH)
    return rest_of_flush;
  const bool yields_to_flush = waiters_ == 0 && now < last_flush_work_.load() + over_after;
  const auto rest = yields_to_flush ? rest_beside_flush : rest_of_compaction;
  const auto slack = static_cast<double>(many_flushed_files - flushed_files_)
                     / (many_flushed_files - few_flushed_files);
  return std::clamp(slack, 0.0, 1.0) * rest;
}

rocksdb_pace::nanoseconds rocksdb_pace::rest_of(stint& current, rocksdb::Env::IOPriority priority,
                                                nanoseconds worked, clock::time_point now) {
  if (priority == rocksdb::Env::IO_HIGH)
    last_flush_work_ = now;
  const auto work = worked - current.worked;
  if (work < shortest_stint)
    return 0ns;
  const auto waited = now - current.began - work;
  const auto wanted = std::chrono::round<nanoseconds>(work * rest_per_work(priority, now));
  const auto rest =
    wanted > 0ns ? std::clamp<nanoseconds>(wanted - waited, shortest_rest, longest_rest) : 0ns;
  current = {worked, now + rest};
  return rest;
}

void rocksdb_pace::Request(std::int64_t, rocksdb::Env::IOPriority priority, rocksdb::Statistics*) {
  static thread_local stint current;
  priority_of_thread = priority;
  std::this_thread::sleep_for(rest_of(current, priority, processor_time_of_thread(), clock::now()));
}

void rocksdb_pace::OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& info) {
  if (info.cf_name == name(family::data))
    ++flushed_files_;
}

void rocksdb_pace::OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) {
  if (const auto taken = flushed_files_of(info); taken > 0)
    flushed_files_ = taken;
}

void rocksdb_pace::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) {
  if (info.status.ok())
    flushed_files_ -= flushed_files_of(info);
}

void rocksdb_pace::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo&) {
  if (priority_of_thread)
    Request(0, *priority_of_thread, nullptr);
}

std::int64_t rocksdb_pace::GetSingleBurstBytes() const {
  return std::numeric_limits<std::int64_t>::max();
}

} // namespace troupe::storage
