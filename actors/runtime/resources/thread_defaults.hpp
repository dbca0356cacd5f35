#pragma once

#include <filesystem>

namespace troupe {

/// Returns the number of CPUs that threads started by the calling thread can use: those in its
/// affinity mask, or the cgroup CPU quota if that is lower. At least 1.
/// @param root see `cgroup::cpu_limit`.
unsigned available_cpus(const std::filesystem::path& root = "/");

/// The default sizes of the thread pools. docs/sizing.md has the table.
struct thread_defaults {
  unsigned scheduler_workers = 0;
  unsigned client_io_threads = 0;
  unsigned point_readers = 0;
  unsigned password_workers = 0;
  /// RocksDB's flush and compaction threads together.
  unsigned rocksdb_jobs = 0;

  friend bool operator==(const thread_defaults&, const thread_defaults&) = default;
};

thread_defaults thread_defaults_for(unsigned cpus);

} // namespace troupe
