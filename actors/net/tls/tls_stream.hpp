#pragma once

#include "actors/net/tls/client_context.hpp"
#include "actors/net/tls/tls_context.hpp"
#include "actors/net/tls/tls_session.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::tls {

/// A TLS connection without a socket: the caller passes in the bytes that it
/// received, and sends the bytes that each call appends to `output`. For one thread at a time.
class stream {
public:
  /// The server side. @throws tls_error
  explicit stream(tls_context& context);

  /// The client side, which starts with a `handshake` without input. @throws tls_error
  stream(const client_context& context, const std::string& host, std::string_view alpn = "h2");

  stream(const stream&) = delete;
  stream& operator=(const stream&) = delete;

  /// Continues the handshake and removes the bytes that it used from `input`. After `done`, the
  /// rest of `input` is for `decrypt`. `wants_read` asks for more input.
  outcome handshake(std::string_view& input, std::vector<char>& output);

  struct decrypted {
    /// Valid until the buffer changes.
    std::string_view plaintext;
    /// `done`, or how the connection ended after `plaintext`: `closed` or `failed`.
    outcome state = outcome::done;
  };

  /// Decrypts all of `input` into `buffer`, which grows as needed and can be shared by many
  /// streams. An incomplete record is kept for the next call.
  decrypted decrypt(std::string_view input, std::vector<char>& buffer, std::vector<char>& output);

  /// Encrypts all of `plaintext`. Returns false if the connection has failed.
  bool encrypt(std::string_view plaintext, std::vector<char>& output);

  /// Appends close_notify, unless it was sent before or the connection has failed.
  void close(std::vector<char>& output);

  /// For the other end's certificate and the cause of a failure.
  const tls::session& state() const {
    return session_;
  }

private:
  /// What OpenSSL reads from and writes to during one call.
  struct transport {
    std::string_view input;
    std::vector<char>* output = nullptr;
  };

  static BIO* new_bio(transport& buffers);

  transport transport_;
  tls::session session_;
  bool may_write_ = false;
};

} // namespace troupe::tls
