#include "storage/engine/rocksdb_write_throttle.hpp"

#include "storage/engine/rocksdb_database.hpp"

#include <algorithm>
#include <cmath>
#include <string>
#include <thread>

namespace troupe::storage {

namespace {

constexpr int memtable_delay_count = 4;

write_stall stall_of(const rocksdb_backlog& backlog) {
  if (backlog.l0_files >= rocksdb_backlog::l0_delay_files)
    return {write_stall::delayed, backlog.l0_family, "too many L0 files"};
  if (backlog.sealed_memtables >= memtable_delay_count)
    return {write_stall::delayed, name(family::data), "too many memtables waiting for flush"};
  return {};
}

} // namespace

rocksdb_backlog rocksdb_backlog::of(const rocksdb_database& database) {
  using properties = rocksdb::DB::Properties;
  const auto number = [&](rocksdb::ColumnFamilyHandle* where, const std::string& property) {
    std::string value;
    return database.db->GetProperty(where, property, &value) ? std::stoi(value) : 0;
  };
  rocksdb_backlog result;
  auto* data = database.handle(family::data);
  result.sealed_memtables = number(data, properties::kNumImmutableMemTable);
  for (auto* where : database.families()) {
    const auto files = number(where, properties::kNumFilesAtLevelPrefix + "0")
                       - (where == data ? 0 : l0_extra_files);
    if (files > result.l0_files) {
      result.l0_files = files;
      result.l0_family = where->GetName();
    }
  }
  return result;
}

// The rate falls from 256 MiB/s to 1 MiB/s: by half with four L0 files, to a quarter with a
// memtable.
std::chrono::microseconds rocksdb_backlog::time_for(std::uint64_t bytes) const {
  constexpr double highest_bytes_per_second = 256 << 20;
  constexpr double max_halvings = 8;
  if (stall_of(*this) == write_stall::none)
    return {};
  const auto halvings = std::max((l0_files - l0_delay_files) / 4.0,
                                 (sealed_memtables - memtable_delay_count + 1) * 2.0);
  const auto rate = highest_bytes_per_second / std::exp2(std::min(halvings, max_halvings));
  return std::chrono::ceil<std::chrono::microseconds>(
    std::chrono::duration<double>{static_cast<double>(bytes) / rate});
}

void rocksdb_write_throttle::admit(std::uint64_t bytes) {
  using std::chrono::microseconds;
  constexpr std::uint64_t sample_bytes = std::uint64_t{128} << 10;
  // Well below the time after which a member counts as stalled.
  constexpr microseconds longest_sleep{500'000};
  const auto now = std::chrono::steady_clock::now();
  // Flushes and compactions yield to writes only as long as they keep up.
  if (!is_behind_)
    database_.pace->wrote(now);
  unsampled_bytes_ += bytes;
  if (unsampled_bytes_ < sample_bytes)
    return;
  const auto backlog = rocksdb_backlog::of(database_);
  auto stall = stall_of(backlog);
  is_behind_ = stall != write_stall::none || backlog.sealed_memtables > 1;
  if (stall.condition != reported_.condition && report_) {
    if (stall == write_stall::none)
      stall.column_family = reported_.column_family;
    reported_ = stall;
    report_(stall);
  }
  const auto due = sampled_at_ + backlog.time_for(std::exchange(unsampled_bytes_, 0));
  const auto sleep =
    std::clamp(std::chrono::floor<microseconds>(due - now), microseconds{0}, longest_sleep);
  std::this_thread::sleep_for(sleep);
  sampled_at_ = now + sleep;
  slept_ = slept_.load() + sleep;
}

} // namespace troupe::storage
