#pragma once

#include "actors/node/embedded/call.hpp"

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>

namespace troupe::embedded {

/// A stream to a node in this process, with the flow control of the client port in both directions.
/// Responses wait here while it is paused, and count against the node's output budget.
class stream_call final : public clients::stream, private call {
public:
  stream_call(std::shared_ptr<session> on, const clients::call_headers& headers,
              clients::stream_handlers handlers);
  ~stream_call() override;

  void write(blob message) override;
  void close_writes() override;
  void pause() override;
  void resume() override;

private:
  /// Outlives the stream while one of its callbacks runs.
  struct receiver {
    clients::stream_handlers handlers;
    /// The stream was destroyed, or has reported its end.
    bool done = false;
  };

  void on_step(charged_answer&& received, clients::call_status* end) override;
  void on_deadline(clients::call_status status) override;

  void enqueue(charged_answer&& received);
  blob next_response();
  void send_writes();
  /// Cancels the call and drops the queued responses.
  void abort(clients::call_status status);
  void evict(std::string_view cause);
  void check_stall();
  void start_stall_timer();
  /// Runs the callbacks that are due. They may destroy the stream.
  void run_callbacks();
  void run_callbacks_later();

  std::shared_ptr<receiver> receiver_;

  /// Writes beyond `max_unread_bytes`, which wait for an answer. The caller bounds them.
  std::deque<blob> writes_;
  /// Bytes sent since the last answer.
  std::size_t unanswered_bytes_ = 0;
  /// Sent writes for which `on_written` is due.
  std::size_t unreported_writes_ = 0;
  bool writes_closed_ = false;
  bool half_close_due_ = false;

  /// The node stops adding when it gets no `writable`. Beyond `max_stream_unsent_bytes`, the stream
  /// is aborted.
  std::deque<charged_answer> responses_;
  std::size_t response_bytes_ = 0;
  /// Where the next message starts if the first response is a bundle.
  std::size_t bundle_offset_ = 0;
  bool paused_ = false;
  bool owes_writable_ = false;
  /// Reported after the last response.
  std::optional<clients::call_status> end_;

  /// The client has read a response since the stall timer last fired.
  bool progressed_ = false;
  time_point last_progress_;
  shortage_monitor shortages_;
  clients::operation_ptr stall_timer_;
  clients::operation_ptr callback_timer_;
};

} // namespace troupe::embedded
