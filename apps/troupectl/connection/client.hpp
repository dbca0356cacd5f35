#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"
#include "actors/client/dial/token_errors.hpp"
#include "actors/client/transport/auth_session.hpp"
#include "actors/client/transport/call_of.hpp"
#include "actors/client/transport/connection.hpp"
#include "actors/client/transport/response_clock.hpp"
#include "apps/troupectl/command_line/exit.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

/// A blocking wrapper over the client library's connection.
namespace troupe::ctl {

namespace pb = clients::pb;

using clients::auth_session;

/// An event loop whose thread starts on first use, so that a command can block signals before.
/// Thread-safe.
class lazy_loop {
public:
  const std::shared_ptr<clients::io_loop>& get();

private:
  std::once_flag started_;
  std::shared_ptr<clients::io_loop> loop_;
};

struct client_options {
  std::vector<std::string> endpoints; // host:port, or with http://, https://, unix:, unixs:
  std::chrono::nanoseconds dial_timeout{};
  std::chrono::nanoseconds command_timeout{};
  std::chrono::nanoseconds keepalive_time{};
  std::chrono::nanoseconds keepalive_timeout{};
  int max_request_bytes = 0; // 0: 2 MiB
  int max_receive_bytes = 0; // 0: 2 GiB - 1
  bool insecure = true;      // endpoints without a scheme are plain, unless a `tls` flag is set
  dial::tls_flags tls;
  std::shared_ptr<const dial::tls_credentials> credentials; // set by load_credentials()
  std::shared_ptr<auth_session> session;                    // null: calls carry no token
  /// Copies share it, as the clients that share a session must.
  std::shared_ptr<lazy_loop> loop = std::make_shared<lazy_loop>();
  /// A client logs the first reason why it cannot connect to standard error, as etcdctl does.
  bool logs_unreachable = false;
  /// If set, a call times out only after its timeout has passed without any part of a response.
  std::shared_ptr<clients::response_clock> progress;

  /// Returns the parsed `endpoints`, without the malformed ones.
  std::vector<dial::address> addresses() const;

  /// Returns an error message for each malformed endpoint.
  /// @throws bad_endpoint if all endpoints are malformed.
  std::vector<std::string> check_endpoints() const;

  /// Reads the TLS files, if they are needed and not loaded yet.
  /// @throws command_failed
  void load_credentials();
};

/// A call that did not succeed; what() is etcdctl's text: the bare message of a server's error, and
/// Go's words for what gRPC says.
class call_failed : public std::runtime_error {
public:
  call_failed(int status, std::string message, std::string tls_problem = {});
  /// A failure to connect reads as a deadline, as in etcdctl.
  explicit call_failed(const clients::call_status& failure);

  int status;          // gRPC's number
  errc cause;          // `errc::none` if the message is not a known one
  std::string message; // as it came
  std::string detail;  // why there is no connection, if that is what failed
  /// Set instead of `detail` if a TLS handshake failed. It is also part of what().
  std::string tls_problem;
  /// The server refused a stream's token. The next stream logs in first.
  bool token_expired = false;
};

/// A client's first login failed.
class login_failed : public command_failed {
public:
  explicit login_failed(const call_failed& cause)
      : command_failed(exit_bad_connection, cause.what(), cause.detail), status(cause.status) {}

  int status;
};

/// All endpoints of a client are malformed.
class bad_endpoint : public command_failed {
public:
  explicit bad_endpoint(const std::string& problem) : command_failed(exit_bad_arguments, problem) {}
};

/// Calls `use_stream`, and again if it fails because the stream's token has expired.
template <class Function>
auto retry_expired_token(Function use_stream) {
  for (int retries = 0;; ++retries) {
    try {
      return use_stream();
    } catch (const call_failed& error) {
      if (!error.token_expired || retries == dial::max_token_retries)
        throw;
    }
  }
}

inline constexpr int status_canceled = 1;
inline constexpr int status_deadline_exceeded = 4;
inline constexpr int status_permission_denied = 7;
inline constexpr int status_unavailable = 14;

/// Both directions of a stream, blocking. One thread may read while another writes or cancels.
class stream {
public:
  struct impl;

  explicit stream(std::unique_ptr<impl> it);
  ~stream();

  /// False once the stream is over.
  bool write(const google::protobuf::Message& request);
  /// Nothing more is written: what a server waits for that takes one request only.
  bool end_writing();
  bool read(google::protobuf::Message& response);
  void cancel();

  /// To be called when read or write said false.
  /// @throws call_failed unless the server ended the stream without an error.
  void finish();

private:
  std::unique_ptr<impl> impl_;
};

class client {
public:
  /// Connects with the first call, to the first endpoint that answers; goes on to the next when
  /// that one is away, silent or without a leader. Logs in at once if `options` has a new session.
  /// @throws command_failed if there is no usable endpoint or a file cannot be read.
  /// @throws bad_endpoint, login_failed
  explicit client(client_options options);
  ~client();

  const client_options& options() const;

  /// No `timeout`: that of the command. With several endpoints the next one is asked if one fails
  /// that cannot have changed anything. After a token error it logs in and retries.
  /// @throws call_failed
  template <class Request>
  auto call(const Request& request, std::optional<std::chrono::nanoseconds> timeout = {}) {
    typename clients::call_of<Request>::response response;
    call(clients::call_of<Request>::method, request, response,
         timeout.value_or(options().command_timeout));
    return response;
  }

  void call(rpc_method method, const google::protobuf::Message& request,
            google::protobuf::Message& response, std::chrono::nanoseconds timeout);

  /// For a call that may take as long as it likes, once there is a connection.
  static constexpr std::chrono::nanoseconds no_timeout = std::chrono::hours{24 * 365};

  /// @param timeout of the whole stream; none: it may last as long as it likes.
  /// @throws call_failed if no endpoint answers within the command's timeout, or `timeout`.
  std::unique_ptr<stream> open(rpc_method method,
                               std::optional<std::chrono::nanoseconds> timeout = {});

  /// Ends every call and stream, those to come too: they fail with status_canceled. From any
  /// thread. Operations that `on_loop` has started are not affected.
  void cancel();

  /// Runs `work` on the event loop and waits for it. Asynchronous operations are started and
  /// destroyed this way, and must not outlive the client. Their callbacks run on the loop, and must
  /// not call a blocking function of a client on the same loop, such as this one.
  void on_loop(const std::function<void(clients::connection&)>& work);

  struct impl;

private:
  std::shared_ptr<impl> impl_; // shared with the streams
};

} // namespace troupe::ctl
