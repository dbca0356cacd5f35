// A sample of store_walk's random histories, on both engines.
#include "test/storage/store_walk.hpp"
#include "test/support/sweep.hpp"

#include <gtest/gtest.h>
#include <numeric>

namespace troupe::mvcc {
namespace {

using storage::engine_kind;

class store_model_test : public testing::TestWithParam<engine_kind> {};

TEST_P(store_model_test, random_histories_agree_with_the_model) {
  walk_plan plan{.kind = GetParam(), .steps = std::vector<std::uint64_t>(1000)};
  std::iota(plan.steps.begin(), plan.steps.end(), 1);
  storage::rocksdb_counters counters;
  for (; plan.seed <= test::sweep(plan.kind == engine_kind::rocksdb ? 10 : 150); ++plan.seed)
    if (const auto failure = run_walk(plan, counters))
      FAIL() << "seed " << plan.seed << ", step " << failure->step << ": " << failure->what;
}

INSTANTIATE_TEST_SUITE_P(both, store_model_test,
                         testing::Values(engine_kind::memory, engine_kind::rocksdb),
                         [](const auto& info) { return storage::kind_name(info.param); });

} // namespace
} // namespace troupe::mvcc
