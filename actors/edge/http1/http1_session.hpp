#pragma once

#include "actors/edge/http1/byte_queue.hpp"
#include "actors/edge/http1/websocket_input.hpp"
#include "actors/edge/protocol/connection_limits.hpp"
#include "actors/edge/protocol/edge_shared.hpp"
#include "actors/edge/protocol/eviction.hpp"
#include "actors/edge/protocol/heard.hpp"
#include "messages/clock.hpp"
#include "messages/errc.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

class http1_parser;

/// One HTTP/1.x connection: bytes in, requests out; responses in, bytes out. One request at a time;
/// what a client pipelines behind it waits in the buffer until the answer has left. Holds no socket
/// and no clock.
///
/// An answer may come in parts (chunked; to HTTP/1.0 up to the connection's end), and on paths that
/// stream it may begin before the request ends. Nobody then limits how long either takes: cut
/// are only clients that do not read, by the bytes that wait for them and by the edge's stall
/// timeout, and those that sent so much without an answer that no more is read, after the time that
/// other bodies have.
///
/// A client that closes its sending side still gets the responses to its complete requests. It may
/// also have gone, so an open-ended request then ends after `half_close_timeout` without output.
///
/// A response with status 101 makes the connection a WebSocket, and leaves the request open. Each
/// message of the client is then a line of the request's body, and has the limits of a whole body.
/// The response that follows has no header, and its body or each of its parts is one message.
class http1_session {
public:
  /// `limits` and `shared` outlive the session.
  http1_session(const connection_limits& limits, edge_shared& shared, call_id origin,
                std::string remote, std::string common_name, time_point now);
  ~http1_session();

  void receive(std::string_view bytes, time_point now, heard& out);

  /// The client has closed its sending side. May be called repeatedly.
  void end_input(time_point now);

  /// Whether the open request may last for ever: it is a stream, or waits for another client.
  bool is_open_ended() const {
    return waiting_ && (streams_ || responded_ || waits_for_others_);
  }

  bool is_websocket() const {
    return websocket_.has_value();
  }

  /// Dropped unless it answers the open request. `unix_seconds` becomes the Date field.
  void answer(http_response response, std::int64_t unix_seconds);

  /// Dropped unless its answer has begun. `out` gets a `gone` if too much waits for the client; the
  /// connection is then finished.
  void answer(http_body_part part, heard& out);

  /// Appends what is to be sent until `to` holds at least `budget` bytes or nothing is left. With
  /// the last byte of an answer the next request is handed on.
  void write(std::vector<char>& to, std::size_t budget, time_point now, heard& out);

  bool wants_write() const {
    return !output_.empty() || answering_ || (websocket_ && websocket_->has_pong());
  }

  /// The transport is gone.
  void lost(heard& out);

  void check(time_point now, heard& out);

  time_point next_check() const {
    return is_to_end() ? time_point::min() : deadline();
  }

  /// The next answer closes the connection; an idle one is finished at once, and one whose request
  /// streams or waits for others when it is checked next.
  void drain();

  /// Everything is written and nothing more will be read.
  bool finished() const;

  /// True while the edge shall not read: a request is open, or its answer unsent, and enough waits
  /// behind it.
  bool wants_pause() const;

  std::size_t buffered_bytes() const {
    return partial_.bytes() + output_.bytes();
  }

  /// Appends this connection if it holds part of the output budget. Only the caller knows when its
  /// socket last accepted bytes.
  void list_output(std::vector<output_holder>& to, time_point last_progress) const;

  std::size_t open_calls() const {
    return waiting_ ? 1 : 0;
  }

private:
  void parse(time_point now, heard& out);
  bool feed(time_point now, heard& out);
  bool streams_body() const;
  /// For so much of the body that no more of it is read.
  bool waits_for_answer() const;
  void hand_on(heard& out);
  void hand_on_body(heard& out);
  void expect_request();
  void go_on(time_point now, heard& out);
  void handle_ended_input(time_point now);

  /// No further request is looked at: one client never has more than one answer waiting.
  bool busy() const {
    return waiting_ || answering_;
  }

  /// What comes from the client has a meaning now.
  bool reads() const {
    return !busy() || receiving_;
  }

  /// A request that may go on for ever, while the node ends.
  bool is_to_end() const {
    return draining_ && waiting_ && (streams_ || waits_for_others_);
  }

  time_point deadline() const {
    return websocket_ ? std::min(due_, websocket_->message_due()) : due_;
  }

  void start_websocket(const http_response& response, std::int64_t unix_seconds);
  void read_messages(time_point now, heard& out);
  void close_websocket(const websocket_close& close, heard& out);

  /// Ends an open-ended request, because the node stops or the client has closed its side.
  void end_stream(errc cause, heard& out);
  void refuse(unsigned status, std::string_view reason = {});
  void refuse_rest(unsigned status, heard& out, std::string_view reason = {});
  void abort(heard& out);
  /// Of the open request: nobody answers it any more, and no other follows.
  void let_go(heard& out);
  void emit(http_event::what kind, heard& out);
  void complete_answer();
  void charge_output();
  void append_header(const http_response& response, std::optional<std::int64_t> unix_seconds);
  void append_response_start(std::string&& text);
  void append_body(std::string&& bytes);
  void append_part(std::string&& bytes, bool last);

  const connection_limits& limits_;
  edge_shared& shared_;
  /// What was received behind the last request that was handed on.
  byte_share partial_;
  request_account under_way_;
  /// For `output_`.
  output_charge charge_;
  call_id origin_;
  std::string remote_;
  std::string common_name_;
  std::unique_ptr<http1_parser> parser_;
  std::string input_;
  byte_queue output_;
  /// A request is handed on and its answer not complete.
  bool waiting_ = false;
  /// Parts of its body are still to come.
  bool receiving_ = false;
  /// It may go on for ever.
  bool streams_ = false;
  /// It waits for a lock or an election.
  bool waits_for_others_ = false;
  bool is_json_call_ = false;
  bool input_ended_ = false;
  /// Bytes of the next response's status line that were sent in advance.
  std::size_t sent_ahead_ = 0;
  /// Bytes of parts of its body, handed on since the last part of the answer.
  std::size_t unread_ = 0;
  /// Its answer has begun.
  bool responded_ = false;
  /// The parts of the answer are chunks.
  bool chunked_ = false;
  bool owes_writable_ = false;
  /// Parts of its answer are not sent.
  bool answering_ = false;
  bool head_ = false;
  /// Whose pages may read the answer; empty: those of no other origin.
  std::string allowed_origin_;
  bool keep_alive_ = true;
  unsigned version_ = 11;
  bool continued_ = false;
  bool draining_ = false;
  bool closing_ = false;
  time_point due_;
  std::optional<websocket_input> websocket_;
};

} // namespace troupe
