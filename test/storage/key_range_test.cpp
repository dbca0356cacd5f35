#include "storage/mvcc/key_range.hpp"

#include <gtest/gtest.h>

namespace troupe::mvcc {
namespace {

TEST(key_prefix, ends_at_the_next_prefix) {
  EXPECT_EQ(prefix_end("ab"), "ac");
  EXPECT_EQ(prefix_end("a/"), "a0");
  EXPECT_EQ(prefix_end("a\xff"), "b");
  EXPECT_EQ(prefix_end("a\xff\xff"), "b");
  EXPECT_EQ(key_range::with_prefix("ab"), (key_range{"ab", "ac"}));
}

TEST(key_prefix, has_no_end_without_a_next_prefix) {
  for (const auto* prefix : {"", "\xff", "\xff\xff"}) {
    EXPECT_EQ(prefix_end(prefix), std::string(1, '\0'));
    EXPECT_EQ(key_range::with_prefix(prefix).end, std::nullopt);
  }
}

TEST(key_range, an_intersection_has_the_later_begin_and_the_earlier_end) {
  for (const auto& other : {key_range{"a", "y"}, key_range{"a", std::nullopt}}) {
    EXPECT_EQ(intersection_of({"b", "x"}, other), (key_range{"b", "x"}));
    EXPECT_EQ(intersection_of(other, {"b", "x"}), (key_range{"b", "x"}));
  }
}

} // namespace
} // namespace troupe::mvcc
