#include "actors/runtime/resources/descriptor_limit.hpp"

#include <cstdint>
#include <gtest/gtest.h>

namespace troupe {
namespace {

TEST(descriptor_limit, connections_get_what_is_not_reserved) {
  EXPECT_EQ(connections_within(SIZE_MAX, 2'048), SIZE_MAX - 2'048);
  EXPECT_EQ(connections_within(65'536, 2'048), 63'488u);
  EXPECT_EQ(connections_within(2'112, 2'048), 64u);
  EXPECT_EQ(connections_within(2'111, 2'048), 1'055u) << "half is better than next to nothing";
  EXPECT_EQ(connections_within(1'024, 2'048), 512u);
}

} // namespace
} // namespace troupe
