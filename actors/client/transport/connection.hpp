#pragma once

#include "actors/client/transport/channel.hpp"
#include "actors/client/wire/messages.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::clients {

class auth_session;

struct connection_options {
  /// If not empty, the connection logs in before its first call, and again when its token expires.
  std::string user = {};
  std::string password = {};
  /// How long a call or stream waits for a reachable endpoint, at most until its deadline.
  std::chrono::nanoseconds connect_timeout = std::chrono::seconds{5};
  /// If set, replaces `user` and `password`. Connections on one loop may share it, and so its
  /// token.
  std::shared_ptr<auth_session> session = {};
  /// A call that found its member unavailable and was not executed is repeated until its deadline,
  /// or for `connect_timeout` if it has none. If false, each endpoint gets one attempt at a read
  /// that was interrupted. A call that never reached the server is repeated in either case.
  bool ride_out_outages = true;
  /// From `next_spread`: selects the preferred endpoint and the order of failover. Empty: the first
  /// endpoint that is ready.
  std::optional<std::uint32_t> spread = {};
  /// If positive, reads, watches and renewals leave a member that hangs. See `silence_detector`.
  std::chrono::nanoseconds silence_timeout = {};
};

/// Returns consecutive numbers from a random start. So the connections of one process take the
/// endpoints in turn, and processes with the same list differ. Thread-safe.
std::uint32_t next_spread();

struct call_options {
  /// On the loop's clock. Covers connecting, the login and all attempts.
  time_point deadline = time_point::max();
  /// A unary call fails once each endpoint has refused it for lack of a leader. See `call_headers`
  /// for streams. If false, a call that needs a leader still skips the endpoints that have none.
  bool require_leader = false;
  /// If set, even to an empty string, the call carries this token in place of the connection's own,
  /// and a token error is returned without a login.
  std::optional<std::string> token = {};
  std::vector<std::pair<std::string, std::string>> metadata = {};
  /// If set, the call goes to the channel with this index, and is not repeated if that member is
  /// unavailable. Must be less than `endpoint_count`.
  std::optional<std::size_t> endpoint = {};
};

/// A stream of a `connection`. Writes are queued until it has an endpoint and a token. It fails
/// over only if it never reached a server. After it ended as unavailable, the next prefers another
/// one.
class connection_stream : public stream {
public:
  /// Makes the connection log in before its next call or stream, unless it already has a newer
  /// token than this stream. Returns false if the connection has no user.
  virtual bool expire_token() = 0;

  /// Makes the next call or stream prefer another endpoint than this stream's.
  virtual void avoid_endpoint() = 0;

  /// Returns the index of the stream's channel, once it has one.
  virtual std::optional<std::size_t> endpoint() const = 0;
};

using connection_stream_ptr = std::unique_ptr<connection_stream>;

/// Calls a cluster through one of its endpoints, with failover and authentication. It repeats a
/// write only if it was certainly not executed. It must outlive its operations.
///
/// If no endpoint is reachable, a call ends with `deadline_exceeded` at its deadline, or with
/// `unavailable` after `connect_timeout`. Both statuses have a `connection_problem`.
class connection {
public:
  /// `channels` must not be empty.
  connection(std::shared_ptr<event_loop> loop, channel_list channels, connection_options options);
  ~connection();

  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  event_loop& loop() const;
  std::size_t endpoint_count() const;

  /// Appends an endpoint. To retire one, make its channel report `closed`.
  void add_endpoint(std::unique_ptr<channel> transport);

  /// Waits for a reachable endpoint and for a token. Calls do this by themselves.
  [[nodiscard]] operation_ptr connect(time_point deadline,
                                      std::function<void(const call_status&)> done);

  /// Logs in unless there is a token already, or no user. Calls do this by themselves.
  [[nodiscard]] operation_ptr log_in(time_point deadline,
                                     std::function<void(const call_status&)> done);

  [[nodiscard]] operation_ptr call(rpc_method method, blob request, call_options options,
                                   response_handler done);

  /// Calls `done(const call_status&, Response&&)`. The response is empty after a failure.
  template <class Request, class Handler>
  [[nodiscard]] operation_ptr call(const Request& request, call_options options, Handler done) {
    return call_as<typename call_of<Request>::response>(call_of<Request>::method, request,
                                                        std::move(options), std::move(done));
  }

  /// The same for a request whose type does not name its method.
  template <class Response, class Request, class Handler>
  [[nodiscard]] operation_ptr call_as(rpc_method method, const Request& request,
                                      call_options options, Handler done) {
    return call(method, serialize(request), std::move(options),
                [done = std::move(done)](const call_status& status, const blob& bytes) mutable {
                  Response response;
                  if (status.ok() && !parse(bytes, response))
                    done(malformed_response(), Response{});
                  else
                    done(status, std::move(response));
                });
  }

  [[nodiscard]] connection_stream_ptr open(rpc_method method, call_options options,
                                           stream_handlers handlers);

  /// Returns false if `bytes` is not a valid message of that type.
  template <class Message>
  static bool parse(const blob& bytes, Message& message) {
    if constexpr (requires { message.SerializeAsString(); })
      return bytes.size() <= std::numeric_limits<int>::max()
             && message.ParseFromArray(bytes.view().data(), static_cast<int>(bytes.size()));
    else
      return wire::decode(bytes.view(), message);
  }

  template <class Message>
  static blob serialize(const Message& message) {
    if constexpr (requires { message.SerializeAsString(); })
      return blob{message.SerializeAsString()};
    else
      return blob{wire::encode(message)};
  }

  /// Returns the status for a response that cannot be parsed.
  static call_status malformed_response();

private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

} // namespace troupe::clients
