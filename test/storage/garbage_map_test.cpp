#include "storage/mvcc/garbage_map.hpp"

#include <gtest/gtest.h>

namespace troupe::mvcc {
namespace {

constexpr std::uint64_t mib = 1 << 20;

/// A store with 50 MiB under each letter.
struct garbage_map_test : testing::Test {
  /// Overwrites values of 128 KiB under the letters in turn.
  void overwrite(std::string_view letters, std::uint64_t bytes_per_letter) {
    for (std::uint64_t number = 0; number < bytes_per_letter / (mib / 8); ++number)
      for (const auto letter : letters) {
        const event change{.at = {++revision, 0},
                           .kv = {.key = letter + std::to_string(number)},
                           .replaced_bytes = mib / 8};
        garbage.add({&change, 1});
      }
  }

  /// The first and last letter of each range.
  std::string take(std::int64_t floor) {
    const auto size = [](std::string_view begin, std::string_view end) {
      return static_cast<std::uint64_t>(end[0] - begin[0] + 1) * 50 * mib;
    };
    std::string letters;
    for (const auto& range : garbage.take_dense(floor, size))
      letters += {range.begin[0], range.end[0]};
    return letters;
  }

  garbage_map garbage;
  std::int64_t revision = 0;
};

TEST_F(garbage_map_test, finds_two_alternating_prefixes_and_skips_the_keys_between_them) {
  overwrite("cx", 400 * mib);
  EXPECT_EQ(take(revision), "ccxx");
  EXPECT_EQ(take(revision), "");
}

TEST_F(garbage_map_test, keeps_sparse_garbage_until_its_range_is_dense) {
  overwrite("abcdefgh", 10 * mib);
  EXPECT_EQ(take(revision), "");
  overwrite("abcdefgh", 90 * mib);
  EXPECT_EQ(take(revision), "ah");
}

TEST_F(garbage_map_test, keeps_a_dense_range_until_it_is_worth_a_rewrite) {
  overwrite("a", 200 * mib);
  EXPECT_EQ(take(revision), "");
  overwrite("a", 100 * mib);
  EXPECT_EQ(take(revision), "aa");
}

TEST_F(garbage_map_test, counts_only_what_is_obsolete_at_the_floor) {
  overwrite("a", 300 * mib);
  const auto floor = revision;
  overwrite("m", 300 * mib);
  garbage.clear(floor);
  EXPECT_EQ(take(floor), "");
  EXPECT_EQ(take(revision), "mm");
}

} // namespace
} // namespace troupe::mvcc
