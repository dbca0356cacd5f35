#pragma once

#include "actors/client/transport/grpc_session.hpp"

#include <nghttp2/nghttp2.h>

namespace troupe::clients {

/// The part of a `grpc_session` that runs inside nghttp2.
struct grpc_session::callbacks {
  /// Returns an HTTP/2 client that has its settings queued and reports to `owner`.
  static nghttp2_session* new_http2(grpc_session& owner);

  /// The data source of every request.
  static ssize_t read_request(nghttp2_session*, std::int32_t stream, std::uint8_t* to,
                              std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                              void* owner);

private:
  /// Calls `action(session, call)`, with a null call if the stream has none. Returns nghttp2's code
  /// for the result, because an exception must not pass through C.
  template <class Action>
  static int run(void* owner, std::int32_t stream, Action action);

  static void on_frame(grpc_session& self, call_state* call, const nghttp2_frame& frame);
  static void on_data(grpc_session& self, call_state& call, std::string_view bytes);
  static std::size_t take_output(grpc_session& self, call_state& call, char* to, std::size_t room);
};

} // namespace troupe::clients
