#include "actors/net/tls/client_context.hpp"

#include "actors/net/tls/certificate_policy.hpp"
#include "actors/net/tls/cipher_suites.hpp"
#include "actors/net/tls/ssl_setup.hpp"

#include <utility>

namespace troupe::tls {

client_context::client_context(const key_pair& own, const certificate_list& ca, bool skip_verify)
    : context_(new_context({}, ca.empty() && !skip_verify ? read_system_cas() : ca)),
      policy_(std::make_shared<certificate_policy>()) {
  // Like Go's clients, also offer CBC suites, for servers whose --cipher-suites allows no others.
  const auto ciphers = cipher_list({}) + ":ECDHE+AES+SHA1";
  if (SSL_CTX_set_cipher_list(context_.get(), ciphers.c_str()) != 1)
    throw_error("failed to set the TLS cipher suites");
  if (own.key && !use_key_pair(*context_, own))
    throw_error("the client certificate cannot be used");
  SSL_CTX_set_verify(context_.get(), skip_verify ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
}

session client_context::connect(BIO* transport, const std::string& host,
                                std::string_view alpn) const {
  auto ssl = new_connection(*context_, transport);
  if (host.empty())
    throw tls_error{"there is no host name to verify a certificate against"};
  const auto offer = static_cast<char>(alpn.size()) + std::string{alpn};
  if (!alpn.empty())
    SSL_set_alpn_protos(ssl.get(), reinterpret_cast<const unsigned char*>(offer.data()),
                        static_cast<unsigned>(offer.size()));
  return {std::move(ssl), policy_, host};
}

} // namespace troupe::tls
