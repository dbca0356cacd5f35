#pragma once

#include "actors/net/tls/certificate_files.hpp"
#include "actors/net/tls/tls_session.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace troupe::tls {

/// The certificates of a client, which verifies servers by the same policy as a member. Immutable
/// and thread-safe.
class client_context {
public:
  /// @param own empty: the client presents no certificate.
  /// @param ca empty: the system's CAs, which take tens of milliseconds to load.
  /// @throws tls_error
  client_context(const key_pair& own, const certificate_list& ca, bool skip_verify);

  /// Starts the client side of a connection over `transport`, which it takes over. The server's
  /// certificate must be valid for `host`, a name or an IP address. The session may outlive this
  /// object. @throws tls_error, also if `host` is empty.
  session connect(BIO* transport, const std::string& host, std::string_view alpn = "h2") const;

private:
  std::shared_ptr<SSL_CTX> context_;
  std::shared_ptr<const certificate_policy> policy_;
};

} // namespace troupe::tls
