#include "actors/client/transport/grpc_callbacks.hpp"

#include <array>
#include <new>

namespace troupe::clients {

namespace {

/// Only the windows of streams limit the server, so a paused stream blocks no other.
constexpr std::int32_t connection_window_bytes = 1 << 30;

std::string_view as_chars(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

/// For the functions of nghttp2 that fail only for lack of memory.
void check_allocation(int result) {
  if (result != 0)
    throw std::bad_alloc{};
}

/// The assembler has a server's text for an oversized request, which means "not executed".
call_status status_of_bad_response(const message_assembler& assembler, int max_bytes) {
  if (assembler.refusal().code != grpc_code::resource_exhausted)
    return {assembler.refusal().code, assembler.refusal().text};
  const auto size = std::cmp_greater(assembler.announced(), max_bytes)
                      ? std::to_string(assembler.announced())
                      : "decompressed size";
  return {grpc_code::resource_exhausted,
          "Received message larger than max (" + size + " vs. " + std::to_string(max_bytes) + ")"};
}

} // namespace

template <class Action>
int grpc_session::callbacks::run(void* owner, std::int32_t stream, Action action) try {
  auto& self = *static_cast<grpc_session*>(owner);
  const auto found = self.streams_.find(stream);
  action(self, found == self.streams_.end() ? nullptr : found->second);
  return 0;
} catch (const std::exception&) {
  return NGHTTP2_ERR_CALLBACK_FAILURE;
}

nghttp2_session* grpc_session::callbacks::new_http2(grpc_session& owner) {
  nghttp2_session_callbacks* table = nullptr;
  check_allocation(nghttp2_session_callbacks_new(&table));
  const std::shared_ptr<void> table_owner{table, nghttp2_session_callbacks_del};
  nghttp2_session_callbacks_set_on_header_callback(
    table, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
              std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
              std::uint8_t, void* user) {
      return run(user, frame->hd.stream_id, [&](grpc_session&, call_state* call) {
        if (call != nullptr)
          call->response.add(as_chars(name, name_size), as_chars(value, value_size));
      });
    });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
    table, [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
      return run(user, frame->hd.stream_id,
                 [&](grpc_session& self, call_state* call) { on_frame(self, call, *frame); });
    });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
    table, [](nghttp2_session* http2, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
              std::size_t size, void* user) {
      nghttp2_session_consume_connection(http2, size);
      return run(user, stream, [&](grpc_session& self, call_state* call) {
        if (call != nullptr)
          on_data(self, *call, as_chars(data, size));
      });
    });
  nghttp2_session_callbacks_set_on_stream_close_callback(
    table, [](nghttp2_session*, std::int32_t stream, std::uint32_t error, void* user) {
      return run(user, stream, [&](grpc_session& self, call_state* call) {
        self.streams_.erase(stream);
        if (call == nullptr)
          return;
        auto status = status_of_reset(error);
        // nghttp2 gives this code also to the streams after the last one that a GOAWAY names.
        status.not_executed = error == NGHTTP2_REFUSED_STREAM && call->response.http_status == 0;
        self.finish(*call, std::move(status));
      });
    });

  nghttp2_option* option = nullptr;
  check_allocation(nghttp2_option_new(&option));
  const std::shared_ptr<void> option_owner{option, nghttp2_option_del};
  nghttp2_option_set_no_auto_window_update(option, 1);
#if NGHTTP2_VERSION_NUM >= 0x013200
  // Go does not escape a space at the end of a status message.
  nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(option, 1);
#endif

  nghttp2_session* result = nullptr;
  check_allocation(nghttp2_session_client_new2(&result, table, &owner, option));
  const auto settings = std::to_array<nghttp2_settings_entry>(
    {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
     {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
      static_cast<std::uint32_t>(owner.options_.stream_window_bytes)}});
  nghttp2_submit_settings(result, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(result, NGHTTP2_FLAG_NONE, 0, connection_window_bytes);
  return result;
}

void grpc_session::callbacks::on_frame(grpc_session& self, call_state* call,
                                       const nghttp2_frame& frame) {
  const auto type = frame.hd.type;
  if (type == NGHTTP2_SETTINGS && !std::exchange(self.ready_, true))
    self.events_.push_back({.what = grpc_event::kind::ready});
  if (type == NGHTTP2_GOAWAY)
    self.refuse_new_calls(self.to_.name() + ": the server is closing the connection ("
                            + nghttp2_http2_strerror(frame.goaway.error_code) + ")",
                          as_chars(frame.goaway.opaque_data, frame.goaway.opaque_data_len)
                              == "too_many_pings"
                            ? session_end::too_many_pings
                            : session_end::other);
  if (call == nullptr || (type != NGHTTP2_HEADERS && type != NGHTTP2_DATA))
    return;
  const bool is_last = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (is_last || call->response.is_foreign()) {
    auto status = call->response.status();
    if (status.ok() && !call->assembler.at_boundary())
      status = {grpc_code::internal, "the server ended the call in the middle of a message"};
    // nghttp2 closes a stream that both sides have ended, so it needs no reset.
    if (is_last && nghttp2_session_get_stream_local_close(self.http2_.get(), call->stream) == 1)
      self.streams_.erase(call->stream);
    self.finish(*call, std::move(status));
  } else if (type == NGHTTP2_HEADERS) {
    call->assembler.reset(self.options_.max_receive_bytes, call->response.gzip);
  }
}

void grpc_session::callbacks::on_data(grpc_session& self, call_state& call,
                                      std::string_view bytes) {
  if (self.options_.progress != nullptr)
    self.options_.progress->record(self.received_at_);
  call.withheld_bytes += bytes.size();
  while (!bytes.empty()) {
    const auto result = call.assembler.feed(bytes);
    if (result == message_assembler::result::bad)
      return self.finish(call,
                         status_of_bad_response(call.assembler, self.options_.max_receive_bytes));
    if (result == message_assembler::result::message) {
      call.unread_bytes += read_cost(call.assembler.buffered());
      self.events_.push_back(
        {.what = grpc_event::kind::message, .call = call.id, .message = call.assembler.take()});
    }
  }
  self.refill_window(call);
}

std::size_t grpc_session::callbacks::take_output(grpc_session& self, call_state& call, char* to,
                                                 std::size_t room) {
  std::size_t taken = 0;
  while (taken < room && !call.outbox.empty()) {
    const auto body = call.outbox.front().view();
    const auto byte = [&](int shift) { return static_cast<char>(body.size() >> shift); };
    const std::array<char, 5> prefix{0, byte(24), byte(16), byte(8), byte(0)};
    const auto rest = call.sent_bytes < prefix.size()
                        ? std::string_view{prefix.data(), prefix.size()}.substr(call.sent_bytes)
                        : body.substr(call.sent_bytes - prefix.size());
    const auto count = rest.copy(to + taken, room - taken);
    taken += count;
    call.sent_bytes += count;
    if (call.sent_bytes < prefix.size() + body.size())
      continue;
    call.sent_bytes = 0;
    call.outbox.pop_front();
    if (call.reports_writes)
      self.events_.push_back({.what = grpc_event::kind::written, .call = call.id});
  }
  return taken;
}

ssize_t grpc_session::callbacks::read_request(nghttp2_session*, std::int32_t stream,
                                              std::uint8_t* to, std::size_t room,
                                              std::uint32_t* flags, nghttp2_data_source*,
                                              void* owner) {
  ssize_t result = NGHTTP2_ERR_DEFERRED;
  const int error = run(owner, stream, [&](grpc_session& self, call_state* call) {
    if (call == nullptr || (call->outbox.empty() && !call->writes_closed))
      return;
    result = static_cast<ssize_t>(take_output(self, *call, reinterpret_cast<char*>(to), room));
    if (call->outbox.empty() && call->writes_closed)
      *flags |= NGHTTP2_DATA_FLAG_EOF;
  });
  return error != 0 ? error : result;
}

} // namespace troupe::clients
