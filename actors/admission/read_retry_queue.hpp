#pragma once

#include "actors/admission/output_budget.hpp"
#include "messages/rpc.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace troupe {

/// Holds the reads whose responses were dropped for lack of room in the output budget, and repeats
/// them once room is reserved. The second execution also lies within the call, so the read stays
/// linearizable.
///
/// It serves the handlers of HTTP requests, whose responses are charged later, by an edge. The
/// owner bounds the number of reads.
class read_retry_queue {
public:
  /// A smaller response is sent even if the budget is full.
  static constexpr std::size_t min_postponed_bytes = 65'536;

  explicit read_retry_queue(std::shared_ptr<output_budget> budget) : budget_(std::move(budget)) {}

  /// Ends the call's reservation, and returns whether a response of this size may be sent.
  bool admit(call_id call, std::uint64_t client, std::size_t bytes);

  /// Queues a read whose response was not admitted.
  void postpone(call_event request, std::uint64_t client, std::size_t bytes);

  /// Reserves room for the queued reads that fit now, by call ID, and appends them to `calls`.
  void retry(std::vector<call_event>& calls);

  void forget(call_id call) {
    queued_.erase(call);
    reservations_.erase(call);
  }

  std::size_t queued() const {
    return queued_.size();
  }

private:
  struct queued_read {
    call_event request;
    /// See `flow_id`.
    std::uint64_t client = 0;
    /// The size of the dropped response.
    std::size_t bytes = 0;
  };

  /// Outlives the reservations.
  std::shared_ptr<output_budget> budget_;
  std::map<call_id, queued_read> queued_;
  std::map<call_id, output_charge> reservations_;
  /// A reservation has ended since the last retry, and the edge may not have charged its response.
  bool awaits_edge_charge_ = false;
};

} // namespace troupe
