#include "actors/lease/read_barrier.hpp"

#include <gtest/gtest.h>

namespace troupe::lease {
namespace {

TEST(read_barrier, overlapping_rounds_pass_only_the_tickets_issued_before_them) {
  const time_point later{std::chrono::milliseconds{80}};
  read_barrier barrier{1};
  barrier.enter();
  barrier.on({.round = barrier.next_round({}).value().round}, later);
  for (std::uint64_t round = 2; round <= 4; ++round) {
    barrier.enter();
    ASSERT_EQ(barrier.next_round(later).value().round, round);
    EXPECT_FALSE(barrier.next_round(later));
  }
  barrier.on({.round = 4, .error = errc::leader_changed}, later);
  barrier.on({.round = 3}, later);
  barrier.on({.round = 2}, later);
  EXPECT_EQ(barrier.passed(), 3U);
  barrier.on_tick(later, std::chrono::seconds{1});
  barrier.on({.round = barrier.next_round(later).value().round}, later);
  EXPECT_EQ(barrier.passed(), 4U);
}

} // namespace
} // namespace troupe::lease
