#pragma once

#include "actors/read/read_context.hpp"
#include "storage/requests/range_encoder.hpp"
#include "storage/requests/range_stream.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace troupe::read {

/// Answers Range, RangeStream and read-only Txn. Holds the snapshots of streams between their
/// parts.
///
/// A function that returns an optional returns none if the read is due for another reader.
class range_reader {
public:
  /// `from_memory` leaves a larger value.
  static constexpr std::size_t max_cached_read_bytes = 32 << 10;
  /// Streams that may be open; each pins a snapshot. One more is refused.
  static constexpr std::size_t max_streams = 1024;
  /// A stream that has kept compacted history on disk for so long is overdue.
  static constexpr std::chrono::minutes max_compaction_delay{5};

  /// Reused by all reads, so that their memory stays allocated.
  struct buffers {
    etcdserverpb::RangeRequest request;
    etcdserverpb::RangeResponse response;
    range_encoder keys;
  };

  /// Answers a successful get that needs no disk access. Any other leaves no trace.
  std::optional<rpc_answer> from_memory(const read_context& context, const read_call& call,
                                        const mvcc::snapshot& source);

  /// @param only_cached leaves a read that misses the engine's caches.
  std::optional<rpc_answer> range(const read_context& context, const read_call& call,
                                  const mvcc::snapshot& source, bool only_cached);

  static std::optional<rpc_answer> transaction(const read_context& context, const read_call& call,
                                               const mvcc::snapshot& source);

  /// Returns the first part.
  rpc_answer open_stream(const read_context& context, const read_call& call,
                         std::shared_ptr<const mvcc::snapshot> source);

  /// Appends the next part of a stream, if the stream still exists.
  void continue_stream(const read_context& context, call_id call, std::vector<rpc_answer>& answers);

  void close_stream(call_id call) {
    streams_.erase(call);
  }

  /// Returns errc::timeout for each overdue stream, which the caller must close.
  std::vector<rpc_answer> overdue_streams(const read_context& context, time_point now);

  /// The stack of a suspended read refers to the buffers, so their contents must be set aside.
  void swap_buffers(buffers& other);

private:
  struct open_range {
    read_call request;
    range_stream stream;
    /// The revision that the stream's snapshot keeps readable.
    std::int64_t revision = 0;
    /// The first tick that found that revision compacted.
    std::optional<time_point> compacted_at;
  };

  /// Counts the range in the buffers and replies with its result.
  rpc_answer finish_range(const read_context& context, call_id call, errc error, time_point start);
  rpc_answer next_part(const read_context& context, call_id call, range_stream& stream);

  std::map<call_id, open_range> streams_;
  buffers buffers_;
};

} // namespace troupe::read
