#pragma once

#include "actors/edge/http2/http2_context.hpp"
#include "actors/edge/protocol/call_header.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace troupe {

/// Serves the gRPC calls of one HTTP/2 connection: turns request bytes into call events, queues
/// responses, and enforces deadlines. Takes only streams whose `http` is null.
class http2_grpc_calls {
public:
  /// `context` outlives this object.
  explicit http2_grpc_calls(http2_context& context) : context_(context) {}

  void on_header(http2_stream& s, const call_header& header);
  void on_data(http2_stream& s, std::string_view bytes);
  void on_half_close(http2_stream& s);
  /// The stream or its connection is closed. Cancels the call if it is still running.
  void on_lost(http2_stream& s);

  /// Moves the message out of `answer`. The call must not have ended.
  void answer(http2_stream& s, rpc_answer& answer);
  /// Dispatches a postponed read again. Returns false if the budget still has no room for it.
  bool retry_read(http2_stream& s, const postponed_read& read, heard& out);
  /// Sends `status` after the queued messages. Does nothing if the call has ended.
  void end(http2_stream& s, grpc_refusal status, std::string_view http_status = "200");
  void submit_trailer(http2_stream& s);
  void report_writable(http2_stream& s);

  /// Ends a call that has timed out, or that would delay a shutdown forever.
  void check(http2_stream& s);
  /// Logs `cause`, cancels the call and resets its stream.
  void give_up(http2_stream& s, std::string cause);

private:
  void on_message(http2_stream& s);
  call_event event_of(const http2_stream& s, call_event::what kind, blob body) const;
  void emit(http2_stream& s, call_event::what kind, std::string body = {});
  void cancel(http2_stream& s);
  void count_event(const http2_stream& s, call_event::what kind);
  /// Counts each call only once.
  void count_end(http2_stream& s, grpc_code code);

  /// Returns false if too much is queued already. An empty queue accepts a message of any size.
  bool push(http2_stream& s, rpc_answer& answer, output_charge&& charge);
  void postpone_read(http2_stream& s, const rpc_answer& answer);
  void respond(http2_stream& s, std::string_view http_status = "200");
  void abort(http2_stream& s, grpc_refusal status);
  /// Whether the call was not applied, and the client's library would send it to another endpoint.
  bool can_resend(const http2_stream& s, const grpc_refusal& status) const;
  void send_elsewhere(http2_stream& s);
  void exclude_refused();
  void refuse_as_too_many(http2_stream& s, std::string_view cause);

  http2_context& context_;
  /// Reused, because the calls of one connection mostly have the same metadata.
  std::shared_ptr<const call_metadata> last_metadata_;
  /// As of the connection's first call.
  client_failover failover_ = client_failover::none;
  bool sent_away_ = false;
  /// The highest id of a closed stream whose write may have been applied.
  std::int32_t last_write_ = 0;
};

} // namespace troupe
