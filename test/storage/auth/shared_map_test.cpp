#include "storage/auth/shared_map.hpp"

#include <gtest/gtest.h>
#include <random>

namespace troupe::auth {
namespace {

using model = std::map<std::string, int>;

void expect_same(const shared_map<int>& actual, const model& expected, const std::string& prefix) {
  std::vector<std::pair<std::string, int>> shown;
  std::vector<std::pair<std::string, int>> wanted;
  actual.visit(prefix, [&](const std::string& key, int value) { shown.emplace_back(key, value); });
  std::ranges::copy_if(expected, std::back_inserter(wanted),
                       [&](const auto& entry) { return entry.first.starts_with(prefix); });
  EXPECT_EQ(shown, wanted) << prefix;
}

TEST(shared_map, agrees_with_a_map_while_it_grows_and_shrinks_and_leaves_copies_unchanged) {
  std::mt19937 random{1};
  shared_map<int> actual;
  model expected;
  for (const unsigned set_percent : {90, 50, 0, 90}) {
    const auto copy = actual;
    const auto copied = expected;
    for (int step = 0; step < 4000; ++step) {
      const auto key = std::to_string(random() % 500).substr(random() % 50 == 0 ? 1 : 0);
      const auto* found = actual.find(key);
      ASSERT_EQ(found == nullptr ? -1 : *found, expected.contains(key) ? expected[key] : -1);
      if (random() % 100 < set_percent) {
        actual.set(key, expected[key] = step);
      } else {
        actual.erase(key);
        expected.erase(key);
      }
    }
    for (const auto* prefix : {"", "1", "27", "x"})
      expect_same(actual, expected, prefix);
    expect_same(copy, copied, "");
  }
}

TEST(shared_map, a_change_after_a_copy_copies_few_values) {
  const auto value = std::make_shared<int>();
  constexpr int keys = 2000;
  shared_map<std::shared_ptr<int>> map;
  for (int key = 0; key < keys; ++key)
    map.set(std::to_string(key), value);
  const auto copy = map;
  map.set("1000", nullptr);
  EXPECT_EQ(*copy.find("1000"), value);
  EXPECT_LE(value.use_count(), keys + 64);
}

} // namespace
} // namespace troupe::auth
