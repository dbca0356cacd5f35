#pragma once

#include <cstdint>
#include <filesystem>

namespace troupe {

/// Returns the number of CPUs that threads started by the calling thread can use: those in its
/// affinity mask, or the cgroup CPU quota if that is lower. At least 1.
/// @param root see `cgroup::cpu_limit`.
unsigned available_cpus(const std::filesystem::path& root = "/");

/// The default sizes of the thread pools. docs/operate/sizing.md has the table.
struct thread_defaults {
  unsigned scheduler_workers = 0;
  unsigned client_io_threads = 0;
  unsigned point_readers = 0;
  unsigned password_workers = 0;
  /// Divided among the client I/O threads, each of which gets at least one.
  unsigned tls_workers = 0;

  friend bool operator==(const thread_defaults&, const thread_defaults&) = default;
};

thread_defaults thread_defaults_for(unsigned cpus);

/// Returns `preferred` (at least 1), lowered to one client I/O thread per `bytes_per_thread` of the
/// budget. Each thread buffers requests, so a small container on a large host must not get many.
unsigned io_threads_within(std::uint64_t budget, std::uint64_t bytes_per_thread,
                           unsigned preferred);

/// Returns the defaults for the CPUs that were available at the first call, with as many client I/O
/// threads as suit a node's default memory budget.
const thread_defaults& default_threads();

} // namespace troupe
