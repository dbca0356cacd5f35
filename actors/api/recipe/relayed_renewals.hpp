#pragma once

#include "actors/api/recipe/recipe_call.hpp"

#include <cstddef>
#include <cstdint>
#include <map>

namespace troupe::recipe {

/// Serves `Relay.KeepAlive`. Each renewal becomes an inner LeaseKeepAlive call with its own token,
/// so it is checked, audited and timed out like that of a client, and delays no other. Pure.
class relayed_renewals {
public:
  /// The memory of the unanswered renewals of one stream, and of all. One more renewal fails with
  /// "too many requests".
  static constexpr std::size_t max_stream_bytes = std::size_t{8} << 20;
  static constexpr std::size_t max_bytes = std::size_t{64} << 20;

  /// @param inner an unused id, for the inner call that `event` may start.
  void on(const call_event& event, call_id inner, recipe_output& out);

  /// Ignores the answers to other inner calls.
  void on(const rpc_answer& answer, recipe_output& out);

private:
  struct relay_stream {
    std::size_t bytes = 0;
    bool half_closed = false;
  };

  struct renewal {
    call_id stream;
    std::uint64_t id = 0;
    std::size_t bytes = 0;
  };

  using stream_map = std::map<call_id, relay_stream>;

  void renew(stream_map::iterator from, const call_event& event, call_id inner, recipe_output& out);
  void end_if_done(stream_map::iterator stream, recipe_output& out);

  stream_map streams_;
  /// By inner call. Those of a stream that has ended run until they are answered or time out.
  std::map<call_id, renewal> renewals_;
  std::size_t bytes_ = 0;
};

} // namespace troupe::recipe
