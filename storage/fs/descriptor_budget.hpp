#pragma once

#include "storage/fs/standard_streams.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <sys/resource.h>
#include <thread>

namespace troupe::storage {

/// Divides the process's limit of open files.
struct descriptor_budget {
  /// Returns the budget of the present soft limit.
  static descriptor_budget of_process() {
    rlimit limit{};
    return {getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 1024};
  }

  /// For everything but client connections. etcd reserves 150 too.
  std::size_t reserve() const {
    return std::min(limit / 2, std::clamp<std::size_t>(limit / 8, 150, 2112));
  }

  std::size_t clients() const {
    return limit - reserve();
  }

  /// Half of the reserve that the log, the peers and the threads leave. A store that is being
  /// received may need the other half.
  std::size_t store_files() const {
    return (std::max<std::size_t>(reserve(), 104) - 64) / 2;
  }

  std::size_t limit = 0;
};

/// Repeats `open` for up to a minute while it finds no free descriptor, and returns its last
/// result. The program that runs the node may have taken them all for a moment, or have closed a
/// standard stream.
template <class Open, class Predicate>
auto await_descriptor(Open open, Predicate found_none) {
  for (int attempts = 1;; ++attempts) {
    reserve_standard_streams();
    if (auto result = open(); attempts == 600 || !found_none(result))
      return result;
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }
}

} // namespace troupe::storage
