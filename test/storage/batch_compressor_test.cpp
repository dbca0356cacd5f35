#include "storage/batch_compressor.hpp"
#include "test/support/incompressible.hpp"

#include <gtest/gtest.h>

namespace troupe::storage::batch_compressor_tests {

const std::string half_random = test::incompressible(4000) + std::string(4000, 'x');

TEST(batch_compressor, restores_what_it_has_compressed) {
  const auto compressed = batch_compressor{}.compress(half_random, 1);
  EXPECT_LT(compressed.size(), 4100U);
  EXPECT_EQ(batch_compressor::decompress(compressed), half_random);
  const std::string largest(batch_compressor::max_plain_bytes, 'x');
  EXPECT_TRUE(batch_compressor::decompress(batch_compressor{}.compress(largest, 1)) == largest);
}

TEST(batch_compressor, leaves_plain_what_does_not_pay) {
  EXPECT_EQ(batch_compressor{}.compress(std::string(2000, 'x'), 1), "") << "a small batch";
  EXPECT_EQ(batch_compressor{}.compress(half_random, 8), "") << "small entries";
  EXPECT_EQ(batch_compressor{}.compress(test::incompressible(4000) + std::string(1000, 'x'), 1), "")
    << "a small gain";
  EXPECT_EQ(batch_compressor{}.compress(std::string(batch_compressor::max_plain_bytes + 1, 'x'), 1),
            "");
}

TEST(batch_compressor, skips_batches_after_repeated_failures_and_resumes) {
  batch_compressor compressor;
  const auto random = test::incompressible(4000);
  const auto skipped_after = [&](int failures) {
    for (; failures > 0; --failures)
      EXPECT_EQ(compressor.compress(random, 1), "");
    int skipped = 0;
    while (skipped < 1000 && compressor.compress(half_random, 1).empty())
      ++skipped;
    return skipped;
  };
  EXPECT_EQ(skipped_after(1), 0);
  // It tries batches 1, 2, 4 ... 64, and then every 64th.
  EXPECT_EQ(skipped_after(640), 63);
  EXPECT_EQ(skipped_after(1), 0);
}

TEST(batch_compressor, rejects_a_false_size_and_a_truncated_block) {
  const auto compressed = batch_compressor{}.compress(half_random, 1);
  for (std::size_t size = 0; size < compressed.size(); size += 7)
    EXPECT_EQ(batch_compressor::decompress(compressed.substr(0, size)), "") << size;
  for (std::size_t bit = 0; bit < 32; ++bit) {
    auto damaged = compressed;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    const auto result = batch_compressor::decompress(damaged);
    EXPECT_EQ(result, "") << bit;
    EXPECT_LE(result.capacity(), batch_compressor::max_plain_bytes) << bit;
  }
}

} // namespace troupe::storage::batch_compressor_tests
