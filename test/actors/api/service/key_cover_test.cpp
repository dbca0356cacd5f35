#include "storage/requests/key_cover.hpp"
#include "storage/requests/kv_checks.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>
#include <random>
#include <string>
#include <vector>

namespace troupe::service {
namespace {

struct deletion {
  std::string begin;
  std::optional<std::string> end;

  bool covers(const std::string& key) const {
    return key >= begin && (!end || key < *end);
  }
};

/// Deletes that overlap, touch, contain each other and are empty; two-letter bounds of 4 letters.
std::vector<deletion> some_deletes(std::mt19937& random) {
  auto bound = [&random] {
    return std::string{char('a' + random() % 4), char('a' + random() % 4)};
  };
  std::vector<deletion> deletes(random() % 6);
  for (auto& one : deletes) {
    one.begin = bound();
    if (random() % 8 != 0)
      one.end = bound();
  }
  return deletes;
}

key_cover cover_of(const std::vector<deletion>& deletes) {
  key_cover cover;
  for (const auto& one : deletes)
    cover.add_range(one.begin, one.end ? std::optional<std::string_view>{*one.end} : std::nullopt);
  return cover;
}

TEST(key_cover, agrees_with_asking_every_delete) {
  std::mt19937 random{20};
  for (int round = 0; round < 2000; ++round) {
    auto first = some_deletes(random);
    auto second = some_deletes(random);
    auto cover = cover_of(first);
    cover.merge(cover_of(second));
    std::vector<std::string> candidates;
    for (char a = 'a'; a < 'f'; ++a) {
      for (char b = 'a'; b < 'f'; ++b)
        candidates.push_back({a, b});
    }
    for (const auto& key : candidates) {
      auto covers = [&key](const auto& one) { return one.covers(key); };
      bool expected = std::any_of(first.begin(), first.end(), covers)
                      || std::any_of(second.begin(), second.end(), covers);
      ASSERT_EQ(cover.contains(key), expected) << "round " << round << " key " << key;
      ASSERT_EQ(cover.meets({key}), expected) << "round " << round << " key " << key;
    }
    // More questions than ranges: the other way of asking.
    std::set<std::string_view> all{candidates.begin(), candidates.end()};
    auto covered = [&cover](const auto& key) { return cover.contains(key); };
    ASSERT_EQ(cover.meets(all), std::any_of(candidates.begin(), candidates.end(), covered))
      << "round " << round;
  }
}

TEST(key_cover, single_keys_cover_themselves_only) {
  key_cover cover;
  cover.add("b");
  cover.add("b");
  EXPECT_TRUE(cover.contains("b"));
  EXPECT_FALSE(cover.contains("ba"));
  EXPECT_FALSE(cover.contains("a"));
  EXPECT_TRUE(cover.meets({"a", "b", "c"}));
  EXPECT_FALSE(cover.meets({"a", "c"}));
  EXPECT_EQ(cover.size(), 1u);
}

TEST(key_cover, a_merge_keeps_the_single_keys_of_both_and_joins_ranges_that_touch) {
  for (const bool is_larger : {false, true}) {
    key_cover cover;
    key_cover other;
    cover.add("x");
    other.add("y");
    (is_larger ? cover : other).add("z");
    cover.add_range("a", "b");
    other.add_range("b", "c");
    other.add_range("e", "e");
    cover.merge(std::move(other));
    EXPECT_EQ(cover.size(), 4U);
    EXPECT_TRUE(cover.contains("x") && cover.contains("y") && cover.contains("z"));
    EXPECT_FALSE(cover.meets({"c", "d", "e", "f", "g"}));
  }
}

// If each merge moved the larger cover, these would move five billion keys and time out.
TEST(key_cover, a_merge_moves_only_the_smaller_cover) {
  std::vector<std::string> keys(100'000);
  key_cover inner;
  for (auto& key : keys) {
    key = std::to_string(inner.size());
    key_cover outer;
    outer.add(key);
    outer.merge(std::move(inner));
    inner = std::move(outer);
  }
  EXPECT_EQ(inner.size(), keys.size());
}

TEST(key_cover, writes_in_both_branches_of_a_nested_transaction_conflict_with_the_outer_ones) {
  const std::string put = "{ request_put { key: 'k' } }";
  const std::string others =
    "{ request_put { key: 'other' } } success { request_put { key: 'x' } }";
  for (const auto& write : {put, std::string{"{ request_delete_range { key: 'k' } }"}})
    for (const auto& nested :
         {"success " + write + " failure " + others, "success " + others + " failure " + write}) {
      const auto request = test::parse<etcdserverpb::TxnRequest>("success { request_txn { " + nested
                                                                 + " } } success " + put);
      EXPECT_EQ(check(request, {}), errc::duplicate_key) << nested;
    }
}

} // namespace
} // namespace troupe::service
