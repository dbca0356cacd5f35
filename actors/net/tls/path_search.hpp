#pragma once

#include "actors/net/tls/openssl_ptr.hpp"

#include <functional>
#include <openssl/x509_vfy.h>
#include <string>
#include <vector>

namespace troupe::tls {

/// The certificates from a leaf to a trust anchor. Does not own them.
using certificate_path = std::vector<X509*>;

certificate_path elements_of(const STACK_OF(X509) * stack);

/// Returns null if there is no memory.
openssl_ptr<STACK_OF(X509)> stack_of(const certificate_path& certificates);

/// A certificate of a path, and the X509_V_ERR code of its defect.
struct path_error {
  int code = X509_V_OK;
  X509* culprit = nullptr;
  /// Replaces OpenSSL's text for the code.
  std::string reason = {};

  explicit operator bool() const {
    return code != X509_V_OK;
  }
};

/// Finds the paths that Go's crypto/x509 finds for the leaf of `presented`: an issuer is any
/// trusted or presented CA with the right subject and key. Key identifiers only order the
/// search. Stops after 100 candidates, or when `accept` returns true.
/// @returns the error to report if `accept` was never called. It is never X509_V_OK.
path_error search_paths(X509_STORE_CTX& presented,
                        const std::function<bool(const certificate_path&)>& accept);

/// Validates a path from `search_paths` by Go's rules. OpenSSL checks signatures, dates, critical
/// extensions and policies.
/// @param usage NID_client_auth or NID_server_auth.
path_error validate_path(const certificate_path& path, int usage);

} // namespace troupe::tls
