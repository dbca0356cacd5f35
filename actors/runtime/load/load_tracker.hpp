#pragma once

#include "messages/clock.hpp"
#include "messages/rpc_method.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <string_view>

namespace troupepb {

class LoadReport; // NOLINT(readability-identifier-naming)

} // namespace troupepb

namespace troupe {

struct call_metadata;

} // namespace troupe

namespace troupe::metrics {

/// The measures of `troupepb::LoadEntry`.
struct load_amounts {
  std::uint64_t calls = 0;
  std::uint64_t bytes = 0;
  std::uint64_t keys_scanned = 0;
  std::uint64_t watch_events = 0;
};

/// The call that caused some load.
struct load_source {
  /// Null or without an address for the member's own calls, which are not counted.
  const call_metadata* client = nullptr;
  rpc_method method = rpc_method::kv_range;
  /// The serialized request, or the events of a `WatchResponse`. May be empty or malformed.
  std::string_view message = {};
  /// Used if there is no message.
  std::string_view key = {};
};

/// Counts a member's load of the last minute by client, connection, user and key prefix, in at most
/// 3 MB. Thread-safe.
///
/// The first records of each 10 s window are exact. From then on an ever smaller random sample is
/// recorded and scaled up, so under load nearly all calls of `add` return without taking the lock
/// or parsing a message. The larger a record, the more likely it is to be in the sample.
class load_tracker {
public:
  load_tracker();
  ~load_tracker();

  void add(const load_source& source, const load_amounts& amounts);

  /// Keeps a finished call if it is among the slowest of its window. These are not sampled.
  void add_duration(const load_source& source, std::chrono::nanoseconds took,
                    std::uint64_t response_bytes);

  /// Sets the time, and drops the windows that ended over a minute ago.
  void advance(time_point now);

  troupepb::LoadReport report() const;

private:
  struct state;

  std::unique_ptr<state> state_;
};

} // namespace troupe::metrics
