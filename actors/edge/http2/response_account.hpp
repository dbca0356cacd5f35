#pragma once

#include "actors/edge/http2/http2_stream.hpp"
#include "actors/edge/protocol/connection_limits.hpp"
#include "actors/edge/protocol/edge_shared.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace troupe {

/// Counts the unsent responses of one HTTP/2 connection, and charges them to the output budget.
class response_account {
public:
  /// The arguments outlive this object.
  response_account(const connection_limits& limits, edge_shared& shared, std::string_view remote)
      : limits_(limits), shared_(shared), remote_(remote) {}

  /// Returns nothing for a read that has to be postponed.
  std::optional<output_charge> charge_for(http2_stream& s, const rpc_answer& answer);

  /// Reserves room for the response to a postponed read. Returns false if there is none.
  bool reserve(http2_stream& s, const postponed_read& read);

  void on_queued(std::size_t bytes) {
    unsent_bytes_ += bytes;
  }

  void on_sent(std::size_t bytes) {
    unsent_bytes_ -= bytes;
  }

  /// Stops counting the stream's output. The caller must then discard `s.unsent`.
  void release(http2_stream& s);

  std::size_t unsent_bytes() const {
    return unsent_bytes_;
  }

  /// Whether new requests must be refused. `streams` are all open streams of the connection.
  bool is_over_budget(std::span<http2_stream* const> streams) const;

  /// Returns the client that the stream's output is attributed to.
  std::uint64_t recipient_of(const http2_stream& s) const;

private:
  output_priority read_priority(std::uint64_t client, std::size_t bytes) const;
  void set_read_bytes(http2_stream& s, std::size_t bytes);

  const connection_limits& limits_;
  edge_shared& shared_;
  std::string_view remote_;
  std::size_t unsent_bytes_ = 0;
  /// Size of the read responses of open streams, unsent or reserved.
  std::size_t read_bytes_ = 0;
};

} // namespace troupe
