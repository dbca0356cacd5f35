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
  {"apply_slow", "entries are applied much more slowly than on the other members; check the "
                 "state's disk and the CPU"},
  {"log_slow", "fsync of the Raft log is much slower than on the other members; check its disk"},
  {"replication_stalled",
   "replication from the leader makes no progress; unless a snapshot is being received, check that "
   "this member can connect to the leader's peer URL"},
  {"apply_stalled", "committed entries are not being applied in time; check the state's disk"},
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
