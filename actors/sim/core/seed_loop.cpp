#include "actors/sim/core/seed_loop.hpp"

#include <algorithm>
#include <exception>
#include <map>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

namespace troupe::sim {

void for_each_seed(seed_range seeds, unsigned jobs, const std::function<bool(std::uint64_t)>& run) {
  std::mutex mutex;
  std::uint64_t started = 0;
  std::map<std::uint64_t, std::exception_ptr> stops;
  const auto next = [&]() -> std::optional<std::uint64_t> {
    const std::lock_guard lock{mutex};
    if (!stops.empty() || started == seeds.size())
      return std::nullopt;
    return seeds.first + started++;
  };
  const auto work = [&] {
    while (const auto seed = next()) {
      std::exception_ptr error;
      try {
        if (run(*seed))
          continue;
      } catch (...) {
        error = std::current_exception();
      }
      const std::lock_guard lock{mutex};
      stops.emplace(*seed, error);
    }
  };
  if (jobs == 0)
    jobs = std::thread::hardware_concurrency();
  {
    std::vector<std::jthread> workers;
    for (unsigned i = 1; i < std::min<std::uint64_t>(jobs, seeds.size()); ++i)
      workers.emplace_back(work);
    work();
  }
  if (!stops.empty() && stops.begin()->second)
    std::rethrow_exception(stops.begin()->second);
}

} // namespace troupe::sim
