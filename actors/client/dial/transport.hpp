#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"
#include "actors/runtime/tls/openssl_ptr.hpp"

#include <chrono>
#include <cstdint>
#include <span>
#include <string_view>

namespace troupe::dial {

/// A connection could not be established, or broke.
struct transport_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// A TLS handshake failed. The text names the endpoint, the cause, and the flag to check.
struct handshake_error : transport_error {
  handshake_error(const std::string& text, bool server_uses_tls)
      : transport_error{text}, server_uses_tls{server_uses_tls} {}

  bool server_uses_tls;
};

/// A non-blocking client socket, TCP or Unix, with optional TLS. Never raises SIGPIPE. Not
/// thread-safe.
///
/// In TLS 1.3 the server checks the client's certificate after the client has finished its
/// handshake, so send() and receive() can throw handshake_error until the first byte has arrived.
class transport {
public:
  using deadline = std::chrono::steady_clock::time_point;

  /// Connects and, if `to.tls` is set, completes the handshake, offering `protocol` in ALPN.
  /// `credentials` may be null without TLS.
  /// @throws transport_error, also at `until`
  transport(const address& to, const tls_credentials* credentials, std::string_view protocol,
            deadline until);

  transport(const transport&) = delete;
  transport& operator=(const transport&) = delete;

  int fd() const {
    return socket_.fd;
  }

  /// Returns the number of bytes sent, 0 if the socket is full. After 0, the next call must start
  /// with the same bytes.
  /// @throws transport_error
  std::size_t send(std::string_view bytes);

  /// Returns the number of bytes received. Fewer than `buffer.size()` means that the socket is
  /// drained.
  /// @throws transport_error
  std::size_t receive(std::span<std::uint8_t> buffer);

  /// Returns whether receive() has reached the end of the stream.
  bool closed() const {
    return closed_;
  }

  /// The blocking form of send().
  /// @throws transport_error, also at `until`
  void send_all(std::string_view bytes, deadline until);

  /// The blocking form of receive(). Returns 0 only at the end of the stream.
  /// @throws transport_error, also at `until`
  std::size_t receive_some(std::span<std::uint8_t> buffer, deadline until);

private:
  struct descriptor {
    int fd = -1;

    ~descriptor();
    void reset(int other);
  };

  void connect(deadline until);
  void handshake(const tls_credentials& credentials, std::string_view protocol, deadline until);
  void wait(short events, deadline until) const;
  /// Returns whether a TLS call that returned `result` has to wait for the socket.
  bool would_block(int result) const;
  [[noreturn]] void fail_tls(const std::string& action) const;

  address to_;
  tls_flags flags_;
  descriptor socket_;
  tls::openssl_ptr<SSL> ssl_;
  bool certificate_requested_ = false;
  bool received_ = false; // any application data
  bool closed_ = false;
};

} // namespace troupe::dial
