#pragma once

#include "messages/feature_commands.hpp"
#include "storage/requests/answer_room.hpp"
#include "storage/requests/brief_source.hpp"

#include <cstddef>
#include <string>

namespace troupe::read {

/// What one request may cost on this member.
struct request_limits {
  std::size_t response_bytes = answer_room::largest_message;
  /// For read-only transactions; the others carry their limit in their log entry.
  txn_read_limit txn_reads;
};

inline brevity brevity_of(const txn_read_limit& limit) {
  const brevity none;
  return {.keys = limit.keys == 0 ? none.keys : limit.keys,
          .bytes = limit.bytes == 0 ? none.bytes : limit.bytes,
          // The limit decides what a log entry does, whatever the format of a member's store.
          .counts_omitted_values = true};
}

/// The error text for a transaction that has exceeded `limit` on `reads`.
inline std::string txn_limit_error(const brief_source& reads, const txn_read_limit& limit) {
  return "etcdserver: request is too large: the transaction reads more than "
         + (reads.cut_by_keys() ? std::to_string(limit.keys) + " keys (--max-txn-read-keys)"
                                : std::to_string(limit.bytes) + " bytes (--max-txn-read-bytes)");
}

/// The error text for a response above `limit`. It starts with gRPC's words.
inline std::string response_limit_error(std::size_t limit) {
  return "trying to send message larger than max (--max-response-bytes=" + std::to_string(limit)
         + ")";
}

} // namespace troupe::read
