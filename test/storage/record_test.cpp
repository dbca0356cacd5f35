// The records of the MVCC store, and what the store does when they are wrong or missing.
#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/store.hpp"

#include <gtest/gtest.h>

namespace troupe::mvcc::record_tests {

using namespace std::string_literals;

TEST(record_format, malformed_bytes_are_corruption) {
  for (const auto& event : {""s, "\0"s, "\3k"s, "\x10k"s, "\x08\1s"s, "\x08\x80"s, "\4\0k"s,
                            "\4\x80"s, "\4\2k"s, "\4\x09k"s})
    EXPECT_THROW(decode_event(event), storage::storage_error) << testing::PrintToString(event);
  for (const auto& version : {""s, "\1"s, "\1\0"s, "\1\0\1"s, "\0\1s"s}) {
    key_head head;
    EXPECT_THROW(decode_head(version, head), storage::storage_error);
  }
  EXPECT_THROW(decode_event_key("short"), storage::storage_error);
  EXPECT_THROW(decode_state("short"), storage::storage_error);
}

TEST(record_format, an_event_whose_value_is_missing_or_older_is_corruption) {
  for (const auto* key : {"old", "missing"}) {
    storage::memory_engine engine;
    store kv{engine};
    kv.begin()->put("old", "v", {}, false);
    kv.begin()->put("new", "v", {}, false);
    kv.commit({{1}, {1}});
    event found;
    EXPECT_THROW(kv.snapshot()->read_event({3, 0}, {.key = key}, found), storage::storage_error);
  }
}

TEST(record_format, a_compaction_erases_the_events_below_it) {
  storage::memory_engine engine;
  store kv{engine};
  for (int i = 0; i < 3; ++i)
    kv.begin()->put("k", "v", {}, false);
  kv.compact(3);
  kv.commit({{1}, {1}});
  std::string record;
  EXPECT_FALSE(engine.latest().get(storage::family::events, event_key{{2, 0}}.view(), record));
  EXPECT_TRUE(engine.latest().get(storage::family::events, event_key{{3, 0}}.view(), record));
}

} // namespace troupe::mvcc::record_tests
