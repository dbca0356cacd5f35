#pragma once

#include "actors/admission/read_retry_queue.hpp"
#include "messages/rpc.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

namespace troupe::v2_http {

/// Keeps large v2 reads within the output budget, through a `read_retry_queue`.
class read_throttle {
public:
  /// Beyond this many postponed reads, further ones are refused.
  static constexpr std::size_t max_postponed = 4096;

  enum class verdict : std::uint8_t { deliver, postpone, refuse };

  explicit read_throttle(std::shared_ptr<output_budget> budget);

  /// Remembers the reads among the handler's new calls until they are answered.
  void on_sent(const std::vector<call_event>& calls);

  verdict on_answer(const rpc_answer& answer);

  bool needs_retry() const {
    return retries_.queued() > 0;
  }

  /// Returns the postponed reads that have room now, to be sent again.
  std::vector<call_event> retry();

private:
  std::map<call_id, call_event> reads_;
  read_retry_queue retries_;
};

} // namespace troupe::v2_http
