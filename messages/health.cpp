#include "messages/health.hpp"

#include <array>
#include <cstddef>

namespace troupe {

namespace {

struct cause_text {
  std::string_view label;
  std::string_view explanation;
};

/// In the order of `health_cause`.
constexpr std::array<cause_text, health_cause_count> cause_texts{{
  {"none", ""},
  {"flush_stalled", "a RocksDB flush does not finish; check the state's disk"},
  {"apply_slow", "the store takes three times as long as a quorum's to apply the same entries; "
                 "check this member's CPU limit and what else loads it"},
  {"log_slow", "fsync of the Raft log is much slower than on the other members; check its disk"},
  {"lagging", "this member is seconds behind the entries that a quorum has applied; reduce the "
              "write load, or compare its CPU, link and fsync times with the others'"},
  {"replication_stalled",
   "replication from the leader makes no progress; unless a snapshot is being received, check that "
   "this member can connect to the leader's peer URL, and in a pair that the holder of the "
   "witness's lock runs"},
  {"apply_stalled", "no committed entry is being applied; look for a RocksDB write stall or a very "
                    "large request in the log"},
  {"log_stalled", "an fsync of the Raft log does not finish; check its disk"},
}};

} // namespace

std::string_view label_of(health_cause cause) {
  return cause_texts.at(static_cast<std::size_t>(cause)).label;
}

std::string_view explanation_of(health_cause cause) {
  return cause_texts.at(static_cast<std::size_t>(cause)).explanation;
}

} // namespace troupe
