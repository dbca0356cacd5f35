#include "actors/client/recipes/range_copy.hpp"

#include <gtest/gtest.h>
#include <random>

namespace troupe::clients {
namespace {

TEST(range_copy, equals_a_model_at_every_revision_of_its_history) {
  using contents = std::map<std::string, std::string>;
  std::mt19937 random{1};
  std::vector<contents> model(2);
  range_copy copy{1};
  for (std::int64_t now = 2; now < 500; ++now) {
    auto keys = model.back();
    for (auto events = random() % 4; events > 0; --events) {
      const auto key = std::to_string(random() % 5);
      mvcc::event event{.kv = {.key = key, .mod_revision = now, .version = 1}};
      if (random() % 2 == 0 && keys.erase(key) > 0)
        event.kind = mvcc::event::type::deletion;
      else
        event.kv.value = keys[key] = std::to_string(random());
      copy.apply(event);
    }
    model.push_back(keys);
    copy.advance(now);
    ASSERT_TRUE(copy.shrink_to(2000 + random() % 8000));

    for (auto at = copy.compacted(); at <= now; ++at) {
      contents seen;
      copy.visit({}, at, [&](const auto& kv) { return seen.emplace(kv.key, kv.value).second; });
      ASSERT_EQ(seen, model[at]);
      const auto reached = copy.replay(at, 500, [&](const auto& current, const auto* previous) {
        const std::string key{current.key};
        EXPECT_EQ(std::exchange(seen[key], current.value), previous ? previous->value : "");
        if (current.version == 0)
          seen.erase(key);
      });
      ASSERT_EQ(seen, model[reached]);
    }
  }
  std::int64_t count = 0;
  EXPECT_EQ(copy.count({}, copy.compacted() - 1, count), errc::compacted);
  EXPECT_EQ(copy.count({}, 500, count), errc::future_revision);
  copy.compact(500);
  EXPECT_EQ(copy.history_bytes(), 0U);
}

} // namespace
} // namespace troupe::clients
