#pragma once

#include "actors/client/dial/tls_layer.hpp"
#include "actors/client/transport/grpc_headers.hpp"
#include "actors/client/transport/grpc_options.hpp"
#include "actors/grpc/grpc_wire.hpp"

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

struct nghttp2_session;

namespace troupe::clients {

/// Names a call of a session. The caller chooses it, higher than 0 and all earlier ones.
enum class grpc_call_id : std::uint64_t {};

/// Why a session takes no further calls.
enum class session_end : std::uint8_t {
  other,
  /// The server closed the connection, or sent something else, instead of the first handshake.
  wrong_protocol,
  /// The server uses TLS, but HTTP/2 did not start.
  after_tls,
  too_many_pings,
};

struct grpc_event {
  enum class kind : std::uint8_t {
    /// The server has sent its HTTP/2 settings.
    ready,
    /// New calls fail as not executed; running ones may complete. Has `status` and `cause`.
    unusable,
    message,
    /// One `write` has been taken from the queue of its call.
    written,
    /// The last event of a call. Has `status`, unless the call succeeded.
    ended,
  };

  kind what = kind::ready;
  session_end cause = session_end::other;
  grpc_call_id call = {};
  std::string message = {};
  std::shared_ptr<const call_status> status = {};
};

/// The client's side of one gRPC connection: TLS, HTTP/2, flow control and keep-alive pings. Pure:
/// no socket, no clock. Not thread-safe.
///
/// After any other function, the owner calls `send` and `take_events`. A call waits here until the
/// server is ready and allows another stream. It fails as `not_executed` only if it was still
/// waiting, or if the server refused its stream. The owner bounds the calls and their writes, and
/// cancels a call at its deadline. Functions ignore a call that has ended.
class grpc_session {
public:
  grpc_session(dial::address to, grpc_options options);

  grpc_session(const grpc_session&) = delete;
  grpc_session& operator=(const grpc_session&) = delete;

  /// Starts a call that sends only `request`, without a `written` event.
  void call(grpc_call_id id, call_headers headers, blob request);
  void open(grpc_call_id id, call_headers headers);
  void write(grpc_call_id id, blob message);
  void close_writes(grpc_call_id id);
  /// Ends a call without an event.
  void cancel(grpc_call_id id);

  /// Marks messages as read. `bytes` is the sum of their `read_cost`.
  void acknowledge(grpc_call_id id, std::size_t bytes);

  static std::size_t read_cost(std::size_t message_bytes) {
    return message_bytes + 128;
  }

  /// Starts the handshakes.
  void on_connected(time_point now);
  void receive(std::string_view bytes, time_point now);
  /// The server has closed or reset the connection.
  void on_disconnected();
  /// Ends the session and its calls for a reason of the owner.
  void close(const std::string& reason);

  /// Returns the next bytes for the socket, about 256 KiB at most, or none. They stay valid until
  /// the next `send`.
  std::string_view send(time_point now);

  /// Returns when `tick` is due.
  time_point next_tick() const;
  /// Times the handshakes out, and sends and times out pings.
  void tick(time_point now);

  std::vector<grpc_event> take_events();

  /// Returns whether the owner should close the socket, after a last `send`.
  bool closed() const {
    return closed_;
  }

private:
  /// nghttp2's callbacks.
  struct callbacks;

  struct call_state {
    grpc_call_id id = {};
    call_headers request;
    /// 0 while the call waits.
    std::int32_t stream = 0;
    std::list<blob> outbox;
    /// How much of the first message in `outbox` is sent, its prefix included.
    std::size_t sent_bytes = 0;
    bool writes_closed = false;
    bool reports_writes = true;
    response_headers response;
    message_assembler assembler;
    std::size_t unread_bytes = 0;
    /// Received, and not yet returned to the stream's window.
    std::size_t withheld_bytes = 0;
  };

  call_state* find(grpc_call_id id);
  void submit_waiting(time_point now);
  void submit(call_state& call, time_point now);
  void refill_window(call_state& call);
  /// Both destroy `call`.
  void finish(call_state& call, call_status status);
  void remove(call_state& call);
  void refuse_new_calls(const std::string& reason, session_end cause, bool tls_failure = false);
  /// Closes the session after the server has ended or broken it.
  void fail(const std::string& reason);

  const dial::address to_;
  grpc_options options_;
  const std::string authority_;
  std::optional<dial::tls_layer> tls_;
  const std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> http2_;

  std::map<grpc_call_id, call_state> calls_;
  /// The calls after this one are waiting.
  grpc_call_id last_submitted_ = {};
  /// The open HTTP/2 streams. Null if the call has ended.
  std::unordered_map<std::int32_t, call_state*> streams_;
  std::vector<grpc_event> events_;
  std::vector<char> output_, returned_output_, plaintext_;

  std::optional<time_point> connected_at_, ping_sent_at_;
  time_point received_at_;
  bool ready_ = false;
  /// The status of new calls, once the session is unusable.
  std::optional<call_status> refusal_;
  bool closed_ = false;
};

} // namespace troupe::clients
