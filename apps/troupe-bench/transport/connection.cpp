#include "apps/troupe-bench/transport/connection.hpp"

#include "apps/troupe-bench/transport/login.hpp"

#include <array>
#include <cerrno>
#include <cstring>
#include <sys/socket.h>
#include <utility>

namespace troupe::bench {

void fail_system(const std::string& what) {
  throw run_failed(what + ": " + std::strerror(errno));
}

std::string describe(const stream_end& end) {
  static constexpr std::array names{
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
  };
  return names.at(static_cast<std::size_t>(end.code))
         + (end.message.empty() ? "" : ": " + end.message);
}

connection::connection(unique_socket socket, const endpoint& to,
                       const clients::grpc_options& options, login& user, on_loss policy,
                       std::vector<connection*>& to_flush)
    : socket_{std::move(socket)}, session_{to, options}, user_{user}, policy_{policy},
      to_flush_{to_flush} {}

void connection::want_flush() {
  if (!flush_wanted_)
    to_flush_.push_back(this);
  flush_wanted_ = true;
}

connection::stream& connection::open(rpc_method method, std::string_view message, bool last,
                                     stream_listener& listener) {
  const clients::grpc_call_id id{++calls_started_};
  clients::call_headers headers{.method = method};
  // etcd 3.4 refuses a login that carries an expired token.
  if (method != rpc_method::auth_authenticate)
    headers.token = user_.token();
  if (last) {
    session_.call(id, std::move(headers), blob::copy_of(message));
  } else {
    session_.open(id, std::move(headers));
    if (!message.empty())
      session_.write(id, blob::copy_of(message));
  }
  want_flush();
  return streams_[id] = {id, &listener};
}

void connection::send(stream& on, std::string_view message) {
  session_.write(on.id, blob::copy_of(message));
  want_flush();
}

void connection::stall(stream& which) {
  which.stalled = true;
}

bool connection::read_all(bool hung_up) {
  static thread_local std::array<char, 128 << 10> buffer;
  for (bool any = false;; any = true) {
    const auto count = recv(fd(), buffer.data(), buffer.size(), 0);
    if (count < 0 && errno == EAGAIN)
      return any;
    const auto now = clock::now();
    has_received_ |= count > 0;
    if (count > 0)
      session_.receive({buffer.data(), static_cast<std::size_t>(count)}, now);
    else
      session_.on_disconnected();
    dispatch(now);
    want_flush();
    if (count <= 0 || (count < std::ssize(buffer) && !hung_up))
      return true; // drained; what comes now raises another edge
  }
}

void connection::on_writable() {
  const bool first = !std::exchange(connected_, true);
  if (first)
    session_.on_connected(clock::now());
  if (first || !unsent_.empty())
    want_flush();
}

void connection::flush() {
  flush_wanted_ = false;
  const auto now = clock::now();
  for (;;) {
    if (unsent_.empty())
      unsent_ = session_.send(now);
    // The next read reports an error, after the server's TLS alert if there is one.
    const auto count =
      unsent_.empty() ? 0 : ::send(fd(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
    if (count <= 0)
      return dispatch(now);
    unsent_.remove_prefix(count);
  }
}

void connection::close() {
  policy_ = on_loss::record;
  session_.close("the client closed the connection");
  dispatch(clock::now());
}

void connection::dispatch(instant at) {
  using kind = clients::grpc_event::kind;
  for (const auto& event : session_.take_events()) {
    if (event.what == kind::message) {
      const auto& from = streams_.at(event.call);
      if (!from.stalled)
        session_.acknowledge(from.id, clients::grpc_session::read_cost(event.message.size()));
      from.listener->on_message(event.message, at);
    } else if (event.what == kind::ended) {
      auto* listener = streams_.extract(event.call).mapped().listener;
      listener->on_end(event.status ? *event.status : stream_end{}, at);
    } else if (event.what == kind::ready) {
      ready_ = true;
    } else if (event.what == kind::unusable) {
      failure_ = event.status->message;
      if (policy_ == on_loss::fail_run)
        throw run_failed(failure_);
    }
  }
}

} // namespace troupe::bench
