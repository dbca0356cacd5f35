#include "actors/cli/progress_bar.hpp"
#include "actors/runtime/log/log.hpp"
#include "test/sim/handover.hpp"
#include "apps/troupe-lab/campaign.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace troupe {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

double seconds_since(steady_clock::time_point begin) {
  return std::chrono::duration<double>(steady_clock::now() - begin).count();
}

struct range_of_seeds {
  unsigned nodes;
  std::uint64_t first;
  std::uint64_t last;
};

class long_simulation : public ::testing::TestWithParam<range_of_seeds> {
protected:
  long_simulation() {
    log::configure({.least = log::level::fatal});
    sim::keep_memory();
  }
};

/// A hundred thousand seeds of three and five members that the default run does not take, on all
/// processors.
TEST_P(long_simulation, keeps_every_promise) {
  const auto [nodes, first, last] = GetParam();
  lab_cli::settings chosen{.nodes = nodes, .first_seed = first, .last_seed = last};
  chosen.jobs = std::max(std::thread::hardware_concurrency(), 1U);
  chosen.kinds = sim::all_fault_kinds();
  chosen.keep_going = true;
  chosen.span = 3s;
  const auto begin = steady_clock::now();
  auto told = begin;
  std::size_t shown = 0;
  const auto done =
    lab_cli::run_all(chosen, [&](const lab_cli::campaign& so_far, std::uint64_t total) {
      for (; shown < so_far.findings.size(); ++shown)
        std::cout << "seed " << so_far.findings[shown].seed << ": "
                  << so_far.findings[shown].report.failure << std::endl;
      if (steady_clock::now() - told < 30s)
        return;
      told = steady_clock::now();
      std::cout << cli::progress_line(so_far.runs, total, seconds_since(begin)) << std::endl;
    });
  std::cout << lab_cli::summary(chosen, done) << "in " << seconds_since(begin) << " s on "
            << chosen.jobs << " processors" << std::endl;
  EXPECT_EQ(done.runs, last - first + 1);
  EXPECT_TRUE(done.findings.empty());
}

INSTANTIATE_TEST_SUITE_P(
  clusters, long_simulation,
  ::testing::Values(range_of_seeds{3, 10'001, 80'000}, range_of_seeds{5, 10'001, 40'000},
                    range_of_seeds{2, 10'001, 20'000}, range_of_seeds{1, 10'001, 15'000}),
  [](const auto& info) { return std::to_string(info.param.nodes) + "_members"; });

/// The next leader writes within twice the election timeout, two round trips and a sync after the
/// old one has died; one that is asked to hand over has done so within two round trips and a sync.
TEST(long_handovers, keep_within_their_bounds) {
  log::configure({.least = log::level::fatal});
  sim::keep_memory();
  constexpr std::uint64_t seeds = 5'000;
  std::atomic<std::uint64_t> next{1'001};
  std::mutex mutex;
  std::vector<std::string> late;
  auto work = [&] {
    for (auto seed = next++; seed <= 1'000 + seeds; seed = next++)
      for (bool planned : {false, true}) {
        const auto nodes = seed % 2 == 0 ? 3U : 5U;
        const auto report =
          sim::measure_handover({.nodes = nodes, .seed = seed, .planned = planned});
        if (report.failure.empty() && report.pause <= report.bound)
          continue;
        const std::lock_guard lock{mutex};
        late.push_back("seed " + std::to_string(seed) + (planned ? ", planned: " : ": ")
                       + std::to_string(report.pause / 1us) + " us " + report.failure);
      }
  };
  {
    std::vector<std::jthread> all(std::max(std::thread::hardware_concurrency(), 1U));
    std::ranges::generate(all, [&] { return std::jthread{work}; });
  }
  EXPECT_THAT(late, ::testing::IsEmpty());
}

} // namespace
} // namespace troupe
