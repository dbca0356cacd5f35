#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"
#include "actors/net/tls/tls_stream.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::dial {

/// The TLS of one client connection, which explains a failed handshake in terms of the client's
/// flags. It does no I/O: the caller sends what each function appends to `output`.
class tls_layer {
public:
  /// Starts the handshake, and offers `protocol` in ALPN. @throws tls::tls_error
  tls_layer(address to, std::shared_ptr<const tls_credentials> credentials,
            std::string_view protocol, std::vector<char>& output);

  /// Returns the plaintext in `input`. It is valid until this thread's next call on any layer.
  std::string_view receive(std::string_view input, std::vector<char>& output);

  /// @pre `established()`
  void send(std::string_view plaintext, std::vector<char>& output);

  bool established() const {
    return established_;
  }

  /// Returns whether TLS has failed, or the server has closed it.
  bool ended() const {
    return failed_ || closed_;
  }

  bool failed() const {
    return failed_;
  }

  const tls::session& state() const {
    return stream_.state();
  }

  /// For a connection that has ended: returns the endpoint, the cause and the flag to check, or an
  /// empty string if the handshake is not to blame.
  std::string handshake_problem() const;

private:
  std::string advice() const;

  address to_;
  std::shared_ptr<const tls_credentials> credentials_;
  tls::stream stream_;
  bool established_ = false;
  bool failed_ = false;
  bool closed_ = false;
  /// In TLS 1.3, only the first plaintext shows that the server accepts the client's certificate.
  bool has_received_ = false;
};

} // namespace troupe::dial
