#include "actors/runtime/tls/tls_session.hpp"

#include "actors/runtime/tls/certificate_policy.hpp"

#include <arpa/inet.h>
#include <cerrno>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <system_error>
#include <utility>

namespace troupe::tls {

namespace {

certificate_names names_in(X509& certificate) {
  certificate_names result;
  const auto all = owned(static_cast<GENERAL_NAMES*>(
    X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; all && i < sk_GENERAL_NAME_num(all.get()); ++i) {
    int kind = 0;
    const auto* value = static_cast<const ASN1_STRING*>(
      GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all.get(), i), &kind));
    if (kind != GEN_IPADD && kind != GEN_DNS)
      continue;
    const auto* bytes = ASN1_STRING_get0_data(value);
    const auto size = ASN1_STRING_length(value);
    if (kind == GEN_DNS) {
      result.hosts.emplace_back(reinterpret_cast<const char*>(bytes), size);
      continue;
    }
    char text[INET6_ADDRSTRLEN];
    if ((size == 4 || size == 16)
        && inet_ntop(size == 4 ? AF_INET : AF_INET6, bytes, text, sizeof text))
      result.addresses.emplace_back(text);
  }
  return result;
}

} // namespace

session::session(SSL* owned, std::shared_ptr<const certificate_policy> policy)
    : ssl_(owned), policy_(std::move(policy)) {}

int session::verify_chain(X509_STORE_CTX* chain, void*) {
  const auto* ssl =
    static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto* self = static_cast<session*>(SSL_get_app_data(ssl));
  if (self == nullptr || !self->policy_)
    return 0;
  if (SSL_get_verify_mode(ssl) == SSL_VERIFY_NONE)
    return 1;
  self->rejection_ = self->policy_->verify(*chain, SSL_is_server(ssl) == 1);
  self->verified_ = self->rejection_.empty();
  return self->verified_ ? 1 : 0;
}

outcome session::judge(int result) {
  const auto system_error = errno;
  const auto error = SSL_get_error(ssl_.get(), result);
  if (error == SSL_ERROR_WANT_READ)
    return outcome::wants_read;
  if (error == SSL_ERROR_WANT_WRITE)
    return outcome::wants_write;
  const bool disconnected =
    system_error == 0 || system_error == ECONNRESET || system_error == EPIPE;
  why_ = take_errors();
  if (error == SSL_ERROR_ZERO_RETURN || (error == SSL_ERROR_SYSCALL && disconnected)) {
    why_ = "connection closed by peer";
    return outcome::closed;
  }
  if (distrusts())
    why_ = "failed to verify certificate: " + rejection_;
  else if (why_.empty())
    why_ = std::generic_category().message(system_error);
  return outcome::failed;
}

outcome session::handshake() {
  ERR_clear_error();
  errno = 0;
  // A session may move between calls, so `verify_chain` gets its address for this one only.
  SSL_set_app_data(ssl_.get(), this);
  const auto result = SSL_do_handshake(ssl_.get());
  SSL_set_app_data(ssl_.get(), nullptr);
  if (result != 1)
    return judge(result);
  policy_.reset();
  return outcome::done;
}

outcome session::read(void* to, std::size_t size, std::size_t& moved) {
  ERR_clear_error();
  errno = 0;
  auto result = SSL_read_ex(ssl_.get(), to, size, &moved);
  return result == 1 ? outcome::done : judge(result);
}

outcome session::peek(void* to, std::size_t size, std::size_t& moved) {
  ERR_clear_error();
  errno = 0;
  auto result = SSL_peek_ex(ssl_.get(), to, size, &moved);
  return result == 1 ? outcome::done : judge(result);
}

outcome session::write(const void* from, std::size_t size, std::size_t& moved) {
  ERR_clear_error();
  errno = 0;
  auto result = SSL_write_ex(ssl_.get(), from, size, &moved);
  return result == 1 ? outcome::done : judge(result);
}

void session::shutdown() {
  ERR_clear_error();
  SSL_shutdown(ssl_.get());
}

certificate_names session::names() const {
  auto* certificate = SSL_get0_peer_certificate(ssl_.get());
  return certificate != nullptr ? names_in(*certificate) : certificate_names{};
}

std::string session::verified_common_name() const {
  const auto* certificate = SSL_get0_peer_certificate(ssl_.get());
  // The other end proves that it has the key only after its chain was verified.
  const bool proven = verified_ && !policy_ && certificate != nullptr;
  return proven ? common_name_of(*certificate) : std::string{};
}

} // namespace troupe::tls
