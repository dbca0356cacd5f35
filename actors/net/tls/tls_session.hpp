#pragma once

#include "actors/net/tls/certificate_fields.hpp"
#include "actors/net/tls/openssl_ptr.hpp"
#include "actors/net/tls/tls_error.hpp"

#include <cstddef>
#include <memory>
#include <openssl/ssl.h>
#include <string>
#include <vector>

namespace troupe::tls {

struct certificate_policy;

/// The result of an operation. `closed`: the other end closed or reset the connection. `failed`:
/// any other error.
enum class outcome { done, wants_read, wants_write, closed, failed };

/// One TLS connection over a non-blocking socket that belongs to somebody else. Movable; for one
/// thread at a time. Every call clears OpenSSL's queue of errors first: what another connection
/// left there would count against this one.
class session {
public:
  /// The server side. The context of `ssl` must come from `new_context`.
  session(openssl_ptr<SSL> ssl, std::shared_ptr<const certificate_policy> policy);

  /// The client side. The server's certificate must be valid for `host`, unless that is empty.
  session(openssl_ptr<SSL> ssl, std::shared_ptr<const certificate_policy> policy, std::string host);

  /// For `SSL_CTX_set_cert_verify_callback`: applies the policy of the chain's session.
  static int verify_chain(X509_STORE_CTX* chain, void* unused);

  /// Goes on with the handshake. `done`: it is over and the other end is who it must be. On
  /// `failed` and `closed`, `why()` tells the reason.
  outcome handshake();

  /// @param moved the number of bytes, if `done`.
  outcome read(void* to, std::size_t size, std::size_t& moved);
  outcome write(const void* from, std::size_t size, std::size_t& moved);

  /// As `read`, but the bytes stay.
  outcome peek(void* to, std::size_t size, std::size_t& moved);

  /// Sends close_notify. Must not be called after an operation has `failed`.
  void shutdown();

  /// Whether the certificate of the other end was rejected.
  bool distrusts() const {
    return !rejection_.empty();
  }

  /// The X509_V_ERR code of that rejection; X509_V_ERR_HOSTNAME_MISMATCH also for an IP address.
  int verify_error() const;

  /// On the client side: whether the server has asked for a certificate.
  bool certificate_requested() const {
    return certificate_requested_;
  }

  /// Whether the other end has sent a certificate or an alert.
  bool peer_speaks_tls() const {
    return peer_speaks_tls_;
  }

  /// Identifies the certificate of the other end, with its names, for an error message.
  std::string describe_certificate() const;

  /// Of the certificate at the other end; none if there is no certificate.
  certificate_names names() const;

  /// The common name of the other end. Empty unless it presented a certificate that was verified.
  std::string verified_common_name() const;

  /// Of the last failure; for people.
  const std::string& why() const {
    return why_;
  }

private:
  outcome judge(int result);

  openssl_ptr<SSL> ssl_;
  /// Null after the handshake, so that open connections do not keep old CRLs in memory.
  std::shared_ptr<const certificate_policy> policy_;
  std::string host_;
  bool verified_ = false;
  bool certificate_requested_ = false;
  bool peer_speaks_tls_ = false;
  std::string rejection_;
  std::string why_;
};

} // namespace troupe::tls
