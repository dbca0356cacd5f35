#include "apps/troupe-bench/load/version_checker.hpp"

#include <gtest/gtest.h>

namespace troupe::bench {

namespace {

watch_event put_event(std::string_view key, std::int64_t version, std::int64_t revision) {
  return {.key = key, .mod_revision = revision, .version = version};
}

/// Returns a word for each fault that a watch of the keys a and b finds.
std::string faults_in(std::initializer_list<watch_event> events) {
  version_checker checker{std::vector<std::string>{"a", "b"}};
  event_counts counts;
  for (const auto& each : events)
    checker.check(each, counts);
  std::string result;
  const auto add = [&](std::uint64_t count, const char* word) {
    for (; count > 0; --count)
      result.append(result.empty() ? "" : " ").append(word);
  };
  add(counts.lost, "lost");
  add(counts.duplicate, "duplicate");
  add(counts.out_of_order, "out_of_order");
  add(counts.unexpected, "unexpected");
  return result;
}

TEST(version_checker, accepts_consecutive_versions) {
  EXPECT_EQ(faults_in({put_event("a", 1, 5), put_event("b", 1, 5), put_event("a", 2, 9)}), "");
}

TEST(version_checker, counts_each_skipped_version) {
  EXPECT_EQ(faults_in({put_event("a", 1, 5), put_event("a", 4, 9)}), "lost lost");
  EXPECT_EQ(faults_in({put_event("a", 1, 5), put_event("b", 2, 9)}), "lost");
}

TEST(version_checker, finds_duplicate) {
  EXPECT_EQ(faults_in({put_event("a", 1, 5), put_event("a", 1, 5)}), "duplicate");
}

TEST(version_checker, finds_reordering_across_keys) {
  EXPECT_EQ(faults_in({put_event("a", 1, 6), put_event("b", 1, 5)}), "out_of_order");
}

TEST(version_checker, rejects_other_keys_and_deletions) {
  EXPECT_EQ(faults_in({put_event("c", 1, 5), {.key = "a", .deleted = true}}),
            "unexpected unexpected");
}

} // namespace

} // namespace troupe::bench
