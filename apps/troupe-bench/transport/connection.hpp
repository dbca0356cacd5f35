#pragma once

#include "actors/client/transport/grpc_session.hpp"
#include "actors/net/port/tcp_socket.hpp"
#include "apps/troupe-bench/figures/pace.hpp"
#include "apps/troupe-bench/options/settings.hpp"

#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::bench {

class login;

/// The run cannot go on: no connection, broken protocol, silence.
struct run_failed : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// After a system call failed: `what`, and what errno says.
[[noreturn]] void fail_system(const std::string& what);

using stream_end = clients::call_status;

/// Returns "UNAVAILABLE: the server's text".
std::string describe(const stream_end& end);

/// Who takes what comes in on a stream. May open streams and send from within.
class stream_listener {
public:
  virtual ~stream_listener() = default;

  /// One gRPC message, complete; valid during the call. `at`: when its last byte was read.
  virtual void on_message(std::string_view message, instant at) = 0;

  /// The last call; the stream is gone.
  virtual void on_end(const stream_end& end, instant at) = 0;
};

/// Runs a `grpc_session` on the load's own thread, so that a latency includes no thread switch.
/// Nothing is sent before flush(), so the calls of one turn of the loop leave in one write.
class connection {
public:
  struct stream {
    clients::grpc_call_id id = {};
    stream_listener* listener = nullptr;
    bool stalled = false;
  };

  /// Whether a lost connection throws run_failed, or only sets failure().
  enum class on_loss : std::uint8_t { fail_run, record };

  /// `socket` may still be connecting: the handshakes start at the first on_writable(). The
  /// connection adds itself to `to_flush` when it has something to send.
  connection(unique_socket socket, const endpoint& to, const clients::grpc_options& options,
             login& user, on_loss policy, std::vector<connection*>& to_flush);
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  int fd() const {
    return socket_.get();
  }

  /// Returns whether the handshakes are complete.
  bool ready() const {
    return ready_;
  }

  bool has_received() const {
    return has_received_;
  }

  /// Returns why the connection takes no more calls, or an empty string.
  const std::string& failure() const {
    return failure_;
  }

  /// Returns the source of the token that new streams carry.
  login& user() const {
    return user_;
  }

  /// Starts a call and sends its first message; `last`: there is no other. Without `last`, an
  /// empty message is not sent.
  /// @returns valid until on_end of `listener`, which must live as long.
  stream& open(rpc_method method, std::string_view message, bool last, stream_listener& listener);

  void send(stream& on, std::string_view message);

  /// From now on what arrives on the stream gives the server no new window.
  static void stall(stream& which);

  /// Takes all that has arrived. @returns whether there was anything.
  /// `hung_up`: the end of the stream follows the data, and raises no event of its own.
  /// @throws run_failed
  bool read_all(bool hung_up);

  /// The socket takes bytes again.
  void on_writable();

  /// Sends until nothing is left or the socket takes no more.
  /// @throws run_failed
  void flush();

  /// Ends all streams with UNAVAILABLE.
  void close();

private:
  void want_flush();
  void dispatch(instant at);

  unique_socket socket_;
  clients::grpc_session session_;
  login& user_;
  on_loss policy_;
  std::vector<connection*>& to_flush_;
  bool flush_wanted_ = false;
  bool connected_ = false, has_received_ = false, ready_ = false;
  std::string failure_;
  std::uint64_t calls_started_ = 0;
  std::unordered_map<clients::grpc_call_id, stream> streams_;
  std::string_view unsent_; // the rest of the session's last output
};

} // namespace troupe::bench
