#pragma once

#include "actors/client/transport/call_status.hpp"
#include "messages/rpc.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace troupe::relays {

/// The unanswered renewals of one client's LeaseKeepAlive stream. As on a member, responses keep
/// the order of their requests, and an error follows the responses to all earlier requests. Pure.
class keep_alive_stream {
public:
  struct renewal {
    /// Its position in the stream, from 1.
    std::uint64_t number = 0;
    std::int64_t lease = 0;
  };

  explicit keep_alive_stream(call_id call) : call_(call) {}

  /// Ignored once the stream is ending.
  void add(std::int64_t lease, time_point now);

  /// Ends the stream with `status` after the renewals so far, unless it is ending already.
  void close(clients::call_status status);

  /// Returns the next renewal to send upstream.
  std::optional<renewal> take_unsent();

  /// Makes all renewals without a result unsent again.
  void resend() {
    sent_upto_ = 0;
  }

  void on_response(std::uint64_t number, blob response);

  /// Drops this renewal and the later ones, and ends the stream with `status` in their place.
  void on_failure(std::uint64_t number, clients::call_status status);

  /// Appends the answers that are next in order. Returns whether the stream has ended.
  bool deliver(time_point now, std::vector<rpc_answer>& out);

  /// Appends the responses that wait only for renewals of other leases.
  void deliver_out_of_order(std::vector<rpc_answer>& out);

  /// Returns the memory of the unanswered renewals.
  std::size_t bytes() const;

  /// Returns since when the oldest unanswered renewal has been the oldest.
  time_point waiting_since() const {
    return since_;
  }

private:
  struct result {
    std::int64_t lease = 0;
    std::optional<blob> response = {};
  };

  call_id call_;
  /// The leases from `next_queued_` on have never been sent. An empty deque would take 600 bytes.
  std::vector<std::int64_t> queued_;
  std::size_t next_queued_ = 0;
  /// By number.
  std::map<std::uint64_t, result> started_;
  std::uint64_t last_number_ = 0;
  std::uint64_t sent_upto_ = 0;
  time_point since_;
  std::optional<clients::call_status> ending_;
};

} // namespace troupe::relays
