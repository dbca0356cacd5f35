#include "apps/troupe-bench/load/object_text.hpp"

#include <gtest/gtest.h>
#include <lz4.h>

namespace troupe::bench {
namespace {

double lz4_ratio(const std::string& value) {
  std::string packed(2 * value.size(), '\0');
  return static_cast<double>(value.size())
         / LZ4_compress_default(value.data(), packed.data(), static_cast<int>(value.size()),
                                static_cast<int>(packed.size()));
}

TEST(object_text, a_pod_compresses_about_four_times_unless_it_is_random) {
  EXPECT_NEAR(lz4_ratio(object_text{10'000, true}.value(7, 1)), 4, 0.3);
  EXPECT_LE(lz4_ratio(object_text{10'000, false}.value(7, 1)), 1);
}

TEST(object_text, a_value_starts_with_the_id_of_its_version) {
  for (const bool compresses : {false, true})
    for (const std::uint64_t size : {3U, 203U}) {
      const object_text text{size, compresses};
      EXPECT_EQ(text.value(7, 1).size(), size);
      EXPECT_TRUE(text.value(7, 1).starts_with(text.id(7, 1)));
      EXPECT_NE(text.id(7, 1), text.id(7, 2));
    }
}

} // namespace
} // namespace troupe::bench
