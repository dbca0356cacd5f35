#pragma once

#include "actors/admission/output_budget.hpp"
#include "messages/rpc.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

namespace troupe::v2_http {

/// Keeps large v2 reads within the output budget. A result without room is dropped, and the read
/// runs again once room is reserved. The second execution also lies within the request, so a quorum
/// read stays linearizable.
class read_throttle {
public:
  /// A smaller result is delivered even if the budget is full.
  static constexpr std::size_t min_postponed_bytes = 65'536;
  /// Beyond this many postponed reads, further ones are refused.
  static constexpr std::size_t max_postponed = 4096;

  enum class verdict : std::uint8_t { deliver, postpone, refuse };

  explicit read_throttle(std::shared_ptr<output_budget> budget);

  /// Remembers the reads among the handler's new calls until they are answered.
  void on_sent(const std::vector<call_event>& calls);

  verdict on_answer(const rpc_answer& answer);

  bool needs_retry() const {
    return !postponed_.empty();
  }

  /// Returns the postponed reads that have room now, to be sent again.
  std::vector<call_event> retry();

private:
  struct open_read {
    call_event call;
    /// The size of its dropped result.
    std::size_t bytes = 0;
    output_charge reservation;
  };

  /// Outlives the reservations.
  std::shared_ptr<output_budget> budget_;
  std::map<call_id, open_read> reads_;
  /// Oldest first.
  std::deque<call_id> postponed_;
  /// A reservation has ended, and the edge may not have charged its response yet.
  bool awaits_edge_charge_ = false;
};

} // namespace troupe::v2_http
