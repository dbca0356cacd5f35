#pragma once

#include "actors/runtime/tls/openssl_ptr.hpp"

#include <mutex>
#include <stdexcept>
#include <string>

namespace troupe::dial {

/// The TLS flags of a client. The paths name PEM files and may be empty.
struct tls_flags {
  std::string ca;
  std::string certificate;
  std::string key;
  bool skip_verify = false;
  /// Precedes "cacert", "cert" and "key" in error messages.
  std::string prefix = "--";
  /// If not empty, servers need a certificate for this name instead of one for their host.
  std::string server_name = {};

  /// Returns whether any flag is set. Endpoints without a scheme then use TLS.
  bool any() const {
    return !ca.empty() || !certificate.empty() || !key.empty() || skip_verify
           || !server_name.empty();
  }
};

/// A file named by a TLS flag cannot be read or used.
struct bad_tls_file : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// The validated content of a client's TLS files, which are read once. Thread-safe.
class tls_credentials {
public:
  /// @throws bad_tls_file
  explicit tls_credentials(tls_flags flags);

  const tls_flags& flags() const {
    return flags_;
  }

  /// Returns the CA bundle in PEM: that of the flag, else that of SSL_CERT_FILE. If it is empty,
  /// the system's CAs apply.
  const std::string& ca() const {
    return ca_;
  }

  const std::string& certificate() const {
    return certificate_;
  }

  const std::string& key() const {
    return key_;
  }

  /// Returns an OpenSSL client context that lives as long as this object.
  SSL_CTX* context() const;

private:
  void load_ca();
  void load_identity();

  tls_flags flags_;
  std::string ca_, certificate_, key_;
  tls::openssl_ptr<SSL_CTX> context_;
  mutable std::once_flag system_cas_loaded_; // on first use: parsing them takes tens of ms
};

} // namespace troupe::dial
