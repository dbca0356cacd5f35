// Creates the OpenSSL objects of servers and clients. All functions throw `tls_error`.

#pragma once

#include "actors/net/tls/certificate_files.hpp"
#include "actors/net/tls/openssl_ptr.hpp"
#include "actors/runtime/tls/tls_options.hpp"

namespace troupe::tls {

/// Returns a context for `session` with the versions and suites of `options`. It trusts `ca`.
openssl_ptr<SSL_CTX> new_context(const tls_options& options, const certificate_list& ca);

/// Makes a server demand a certificate, and name the CAs so that a client can choose among several.
void require_client_certificates(SSL_CTX& context, const certificate_list& ca);

/// Returns a transport over a socket, which it does not close. Unlike OpenSSL's own, it never
/// raises SIGPIPE.
BIO* new_socket_transport(int descriptor);

/// Takes over `transport`, also if it throws.
openssl_ptr<SSL> new_connection(SSL_CTX& context, BIO* transport);

} // namespace troupe::tls
