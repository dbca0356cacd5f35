#include "actors/client/dial/tls_layer.hpp"

#include <utility>

namespace troupe::dial {

namespace {

std::string verification_problem(const tls::session& state, const address& to,
                                 const tls_flags& flags) {
  const auto cause = " (" + state.why() + ")";
  switch (state.verify_error()) {
  case X509_V_ERR_HOSTNAME_MISMATCH:
    if (!flags.server_name.empty())
      return "is not valid for the discovery domain " + flags.server_name + cause;
    return "is not valid for " + to.server_name()
           + "; use an endpoint that the certificate names, or reissue it with that subject "
             "alternative name"
           + cause;
  case X509_V_ERR_CERT_HAS_EXPIRED:
    return "has expired; check its dates and this machine's clock" + cause;
  case X509_V_ERR_CERT_NOT_YET_VALID:
    return "is not yet valid; check its dates and this machine's clock" + cause;
  case X509_V_ERR_INVALID_PURPOSE:
    return "does not allow the usage serverAuth" + cause;
  default:
    return "is not trusted" + cause + "; set " + flags.prefix + "cacert to its root CA";
  }
}

} // namespace

tls_layer::tls_layer(address to, std::shared_ptr<const tls_credentials> credentials,
                     std::string_view protocol, std::vector<char>& output)
    : to_{std::move(to)}, credentials_{std::move(credentials)},
      stream_{credentials_->context(),
              credentials_->flags().server_name.empty() ? to_.server_name()
                                                        : credentials_->flags().server_name,
              protocol} {
  receive({}, output);
}

std::string_view tls_layer::receive(std::string_view input, std::vector<char>& output) {
  if (!established_) {
    const auto result = stream_.handshake(input, output);
    established_ = result == tls::outcome::done;
    failed_ = result == tls::outcome::closed || result == tls::outcome::failed;
    if (!established_)
      return {};
  }
  thread_local std::vector<char> buffer;
  const auto result = stream_.decrypt(input, buffer, output);
  closed_ |= result.state == tls::outcome::closed;
  failed_ |= result.state == tls::outcome::failed;
  has_received_ |= !result.plaintext.empty();
  return result.plaintext;
}

void tls_layer::send(std::string_view plaintext, std::vector<char>& output) {
  failed_ |= !stream_.encrypt(plaintext, output);
}

std::string tls_layer::handshake_problem() const {
  if (has_received_ || (established_ && !state().certificate_requested()))
    return {};
  return "TLS handshake with " + to_.name() + " failed: " + advice();
}

std::string tls_layer::advice() const {
  const auto& flags = credentials_->flags();
  const std::string cause = state().why().empty() ? "connection closed" : state().why();
  if (state().distrusts())
    return "the server's certificate " + verification_problem(state(), to_, flags);
  if (state().certificate_requested() && flags.certificate.empty())
    return "the server requires a client certificate (" + cause + "); set " + flags.prefix
           + "cert and " + flags.prefix + "key";
  if (state().certificate_requested())
    return "the server rejected the client certificate (" + cause
           + "); check the CA, expiry, usage and revocation of " + flags.prefix + "cert";
  if (state().peer_speaks_tls())
    return cause + "; check the server's TLS versions, cipher suites and key type";
  return "the server did not respond with TLS (" + cause + "); if it has none, use an "
         + (to_.unix_path.empty() ? "http:// endpoint" : "endpoint with unix:// and no TLS flags");
}

} // namespace troupe::dial
