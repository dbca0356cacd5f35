#pragma once

#include "actors/admission/output_budget.hpp"
#include "actors/edge/protocol/edge_shared.hpp"
#include "messages/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe {

/// An HTTP/2 stream or an HTTP/1.1 connection that has unsent output.
struct output_holder {
  std::uint64_t connection = 0;
  /// 0 for HTTP/1.1.
  std::int32_t stream = 0;
  /// Its part of `output_budget::used`.
  std::size_t bytes = 0;
  /// It holds the budget's oversized charge.
  bool oversized = false;
  /// Its client can resume it without loss.
  bool is_watch = false;
  /// When its client last accepted bytes.
  time_point last_progress;
  /// See `flow_id`.
  std::uint64_t client = 0;
};

/// Chooses the holders to evict during a shortage: the heaviest client's first, and of those the
/// largest. It takes only those whose client has read nothing for 1 s (watches) or 5 s (other
/// calls).
std::vector<output_holder> choose_evictions(std::vector<output_holder> holders,
                                            const output_budget& budget, output_shortage shortage,
                                            time_point now);

/// Sorts reads for their retry: by the bytes that their client holds and waits for, then by those
/// that their connection waits for. The reads of one connection and client keep their order.
void sort_lightest_first(std::vector<postponed_read>& reads, const output_budget& budget);

} // namespace troupe
