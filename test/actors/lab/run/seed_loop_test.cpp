#include "actors/sim/core/seed_loop.hpp"

#include <gmock/gmock.h>
#include <latch>
#include <limits>
#include <mutex>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe::sim {
namespace {

TEST(seed_loop, runs_each_seed_once_up_to_the_highest) {
  constexpr auto highest = std::numeric_limits<std::uint64_t>::max();
  std::mutex mutex;
  std::vector<std::uint64_t> seen;
  for_each_seed({highest - 2, highest}, 2, [&](std::uint64_t seed) {
    const std::lock_guard lock{mutex};
    seen.push_back(seed);
    return true;
  });
  EXPECT_THAT(seen, ::testing::UnorderedElementsAre(highest - 2, highest - 1, highest));
}

TEST(seed_loop, starts_no_seed_after_a_failure) {
  std::uint64_t calls = 0;
  for_each_seed({0, std::numeric_limits<std::uint64_t>::max()}, 1, [&](std::uint64_t seed) {
    ++calls;
    return seed != 3;
  });
  EXPECT_EQ(calls, 4U);
}

TEST(seed_loop, rethrows_the_exception_of_the_lowest_seed) {
  std::latch all_started{3};
  const auto run = [&](std::uint64_t seed) -> bool {
    all_started.arrive_and_wait();
    throw std::runtime_error{std::to_string(seed)};
  };
  EXPECT_THAT([&] { for_each_seed({5, 99}, 3, run); },
              ::testing::ThrowsMessage<std::runtime_error>(::testing::StrEq("5")));
}

} // namespace
} // namespace troupe::sim
