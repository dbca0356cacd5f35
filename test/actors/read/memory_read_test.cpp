// Gets that are answered from memory, without a reader.

#include "test/actors/read/read_core_fixture.hpp"
#include "test/support/auth_fixture.hpp"

#include <array>
#include <gtest/gtest.h>
#include <string>

namespace troupe::read {
namespace {

struct memory_read_test : read_core_test {
  memory_read_test() {
    core.count_in(meter);
  }

  std::optional<rpc_answer> from_memory(const read_call& call) {
    return core.answer_from_memory(call, {.term = {4}}, now);
  }

  /// How many of three keys are answered from memory. The engine misses exactly one of them.
  int hits(const std::string& options, const caller_ptr& sender = nullptr) {
    int result = 0;
    for (const auto* key : keys) {
      auto call = range_call("key: '" + std::string{key} + "' " + options);
      call.sender = sender;
      result += from_memory(call) ? 1 : 0;
    }
    return result;
  }

  static constexpr std::array keys{"a", "b", "c"};
  metrics::meter meter;
};

TEST_F(memory_read_test, a_hit_equals_the_answer_of_a_reader) {
  for (const auto* key : keys)
    put(key, "value");
  int answered = 0;
  for (const auto* key : {"a", "b", "c", "x", "y", "z"}) {
    const auto call = get(key);
    const auto hit = from_memory(call);
    if (!hit)
      continue;
    ++answered;
    read({call});
    EXPECT_EQ(hit->message, portions.back().at(0).message);
    EXPECT_EQ(hit->call, call.call);
    EXPECT_TRUE(hit->ends && hit->only_read);
  }
  EXPECT_EQ(answered, 4);
  EXPECT_EQ(meter->reads.ranges.value(), 8U) << "a miss is not counted";
}

TEST_F(memory_read_test, a_hit_without_the_value_equals_the_answer_of_a_reader) {
  for (const auto* key : keys)
    put(key, "value");
  int answered = 0;
  for (const std::string key : {"a", "b", "c", "x", "y", "z"}) {
    const auto call = range_call("key: '" + key + "' keys_only: true");
    read({call});
    if (const auto hit = from_memory(call)) {
      ++answered;
      EXPECT_EQ(hit->message, portions.back().at(0).message);
    }
  }
  EXPECT_EQ(answered, 4);
  EXPECT_EQ(hits("range_end: 'z' keys_only: true"), 0);
}

TEST_F(memory_read_test, leaves_scans_and_failures_to_a_reader) {
  for (const auto* key : keys)
    put(key, "value");
  compact();
  EXPECT_EQ(hits(""), 2);
  for (const auto* options : {"range_end: 'z'", "count_only: true", "revision: 2", "revision: 9"})
    EXPECT_EQ(hits(options), 0) << options;
  for (const auto* key : keys)
    EXPECT_FALSE(from_memory(get(key, 0, now)));
  EXPECT_FALSE(from_memory({.method = rpc_method::maintenance_status}));
}

TEST_F(memory_read_test, leaves_large_values_to_a_reader) {
  for (const auto* key : keys)
    put(key, std::string(range_reader::max_cached_read_bytes + 1, 'v'));
  EXPECT_EQ(hits(""), 0);
}

TEST_F(memory_read_test, does_not_answer_a_caller_without_permission) {
  test::memory_auth users;
  users.enable();
  const auto shared = std::make_shared<auth::shared_auth_state>();
  shared->set(users.users.take_update().value().state);
  core.check_callers(shared);
  EXPECT_EQ(hits("", std::make_shared<const caller>(test::certificate_of("root"))), 2);
  EXPECT_EQ(hits("", std::make_shared<const caller>(test::certificate_of("alice"))), 1)
    << "may not read c";
  EXPECT_EQ(hits(""), 0);
}

} // namespace
} // namespace troupe::read
