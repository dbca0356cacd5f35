#pragma once

#include "actors/edge/http2/field_rules.hpp"
#include "actors/edge/http2/unsent_messages.hpp"
#include "actors/grpc/grpc_wire.hpp"
#include "messages/clock.hpp"
#include "messages/http.hpp"
#include "messages/rpc.hpp"

#include <memory>
#include <optional>
#include <string>

namespace troupe {

/// The state that a plain HTTP request adds to its HTTP/2 stream.
struct http_stream_state {
  /// Moved out when the request is dispatched.
  http_request request;
  /// Received and not yet dispatched.
  std::string body;
  std::optional<std::uint64_t> content_length;
  std::uint64_t received_bytes = 0;
  /// Value of Access-Control-Allow-Origin; empty if the origin is not allowed.
  std::string allowed_origin;
  bool is_head = false;
  /// The body is dispatched as it arrives and may never end; see `http_rules::streamed_paths`.
  bool is_streamed = false;
  /// It waits for a lock or an election.
  bool waits_for_others = false;
};

/// The members of `http2_stream` that start anew with each request.
struct http2_stream_fields {
  std::int32_t id = 0;
  /// Place in the list of open streams.
  std::size_t position = 0;
  /// Null for a gRPC call.
  std::unique_ptr<http_stream_state> http;

  // What the client sends.
  /// Null unless the path names a gRPC method.
  const rpc_shape* shape = nullptr;
  field_rules rules;
  std::size_t header_bytes = 0;
  /// What the open stream counts for among the unfinished requests.
  std::size_t charged = 0;
  std::shared_ptr<const call_metadata> metadata;
  message_assembler assembler;
  time_point deadline = time_point::max();
  /// `deadline` is the end of a grace period, after the client's deadline or the start of a drain.
  bool overdue = false;
  /// When the message that is under way must be complete.
  time_point message_due = time_point::max();
  /// `open` or `request` was handed on.
  bool dispatched = false;
  time_point dispatched_at;
  /// How the call came out has been counted.
  bool counted = false;
  /// What the client still sends goes nowhere: the request is complete, or the call refused.
  bool discarding = false;
  /// Announced bytes that count against `max_assembly_bytes`.
  std::size_t reserved = 0;
  /// Announced bytes that count in `edge_shared::large_requests`.
  std::size_t admitted = 0;
  /// Bytes received for which the client has got no window back.
  std::size_t withheld = 0;
  /// Bytes of messages handed on since the last answer, small ones as more than they are.
  std::size_t unread = 0;
  /// Messages of a client stream, less the responses.
  std::int64_t unanswered = 0;
  /// The single request of the call, kept until its response is accepted: a read may be repeated.
  blob request;
  std::size_t request_bytes = 0;

  // What we answer.
  /// As in `rpc_answer`.
  bool only_read = false;
  /// Room for the response to a repeated read.
  output_charge reservation;
  /// This stream's part of `response_account::read_bytes_`.
  std::size_t read_bytes = 0;
  /// `unsent` was discarded; only RST_STREAM may follow.
  bool dropped = false;
  /// When bytes last left, or when the first came.
  time_point last_progress;
  /// The header of the answer was submitted.
  bool responded = false;
  /// nghttp2 waits to be told that there is more.
  bool deferred = false;
  /// No more answers: `status` is sent behind what is queued.
  bool ended = false;
  /// It was not applied, and gets a reset or a GOAWAY in place of `status`.
  bool refused = false;
  bool owes_writable = false;
  grpc_refusal status;
};

/// One gRPC call or plain HTTP request, from its header to the last byte of its response.
struct http2_stream : http2_stream_fields {
  unsent_messages unsent;

  /// Prepares the object for another stream. `unsent` keeps its buffer.
  void reset() {
    unsent.clear();
    static_cast<http2_stream_fields&>(*this) = {};
  }
};

} // namespace troupe
