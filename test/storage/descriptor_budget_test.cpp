#include "storage/fs/descriptor_budget.hpp"

#include <cstdint>
#include <gtest/gtest.h>

namespace troupe::storage {
namespace {

TEST(descriptor_budget, a_higher_limit_never_gives_less_to_clients_or_the_store) {
  for (std::size_t limit = 256; limit < 20'000; ++limit) {
    const descriptor_budget now{limit};
    const descriptor_budget next{limit + 1};
    ASSERT_LE(now.clients(), next.clients()) << limit;
    ASSERT_LE(now.store_files(), next.store_files()) << limit;
    ASSERT_LE(now.clients() + (2 * now.store_files()) + 64, limit);
  }
}

TEST(descriptor_budget, clients_get_most_of_a_limit) {
  EXPECT_EQ(descriptor_budget{512}.clients(), 362U);
  EXPECT_EQ(descriptor_budget{SIZE_MAX}.clients(), SIZE_MAX - 2112);
  EXPECT_EQ(descriptor_budget{SIZE_MAX}.store_files(), 1024U);
}

} // namespace
} // namespace troupe::storage
