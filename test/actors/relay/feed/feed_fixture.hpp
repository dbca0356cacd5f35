#pragma once

#include "actors/relay/feed/history_read.hpp"
#include "actors/relay/feed/upstream_events.hpp"

#include <gmock/gmock.h>
#include <string>
#include <vector>

namespace troupe::relays {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using namespace std::chrono_literals;

struct test_put {
  std::int64_t main = 0;
  std::string key = "k";
  std::string value = "v";
};

inline event_list events_of(const std::vector<test_put>& puts) {
  etcdserverpb::WatchResponse response;
  for (const auto& put : puts) {
    auto& kv = *response.add_events()->mutable_kv();
    kv.set_key(put.key);
    kv.set_value(put.value);
    kv.set_create_revision(put.main);
    kv.set_mod_revision(put.main);
    kv.set_version(1);
  }
  clients::wire::watch_response received;
  EXPECT_TRUE(clients::wire::decode(response.SerializeAsString(), received));
  return take_events(received);
}

/// Returns one put of the key "k" for each revision.
inline event_list puts_between(std::int64_t first, std::int64_t last, std::size_t value_bytes = 1) {
  std::vector<test_put> puts;
  for (auto main = first; main <= last; ++main)
    puts.push_back({main, "k", std::string(value_bytes, 'v')});
  return events_of(puts);
}

inline watch::watch_interest interest_in(std::string_view key, std::string_view end = {}) {
  return {.keys = mvcc::key_range::of(key, end)};
}

/// Returns "key@revision" for each event.
inline std::vector<std::string> names_of(const watch::watch_events& events) {
  std::vector<std::string> names;
  names.reserve(events.size());
  for (std::size_t i = 0; i < events.size(); ++i)
    names.push_back(events[i].change.kv.key + "@" + std::to_string(events[i].change.at.main));
  return names;
}

inline constexpr std::size_t any_size = std::size_t{1} << 30;

} // namespace troupe::relays
