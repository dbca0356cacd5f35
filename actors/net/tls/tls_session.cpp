#include "actors/net/tls/tls_session.hpp"

#include "actors/net/tls/certificate_policy.hpp"
#include "actors/net/tls/host_names.hpp"

#include <cerrno>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <system_error>
#include <utility>

namespace troupe::tls {

namespace {

void clear_thread_errors() {
  // Clearing visits all slots of the queue, even if it is empty.
  if (ERR_peek_error() != 0)
    ERR_clear_error();
  errno = 0;
}

} // namespace

session::session(openssl_ptr<SSL> ssl, std::shared_ptr<const certificate_policy> policy)
    : ssl_(std::move(ssl)), policy_(std::move(policy)) {
  SSL_set_accept_state(ssl_.get());
}

session::session(openssl_ptr<SSL> ssl, std::shared_ptr<const certificate_policy> policy,
                 std::string host)
    : ssl_(std::move(ssl)), policy_(std::move(policy)), host_(std::move(host)) {
  SSL_set_connect_state(ssl_.get());
  if (const std::string name{without_final_dot(host_)};
      !name.empty() && canonical_address(name).empty())
    SSL_set_tlsext_host_name(ssl_.get(), name.c_str());
  const auto on_certificate_request = [](SSL* of, void*) {
    if (auto* self = static_cast<session*>(SSL_get_app_data(of)))
      self->certificate_requested_ = true;
    return 1;
  };
  SSL_set_cert_cb(ssl_.get(), on_certificate_request, nullptr);
}

int session::verify_chain(X509_STORE_CTX* chain, void*) {
  const auto* ssl =
    static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto* self = static_cast<session*>(SSL_get_app_data(ssl));
  if (self == nullptr || !self->policy_)
    return 0;
  self->peer_speaks_tls_ = true;
  if (SSL_get_verify_mode(ssl) == SSL_VERIFY_NONE)
    return 1;
  self->rejection_ = self->policy_->verify(*chain, SSL_is_server(ssl) == 1, self->host_);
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
  const auto first = ERR_peek_error();
  if (const int alert = ERR_GET_REASON(first) - SSL_AD_REASON_OFFSET;
      ERR_GET_LIB(first) == ERR_LIB_SSL && alert >= 0 && alert < 256)
    peer_speaks_tls_ = true;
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
  clear_thread_errors();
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
  clear_thread_errors();
  auto result = SSL_read_ex(ssl_.get(), to, size, &moved);
  return result == 1 ? outcome::done : judge(result);
}

outcome session::peek(void* to, std::size_t size, std::size_t& moved) {
  clear_thread_errors();
  auto result = SSL_peek_ex(ssl_.get(), to, size, &moved);
  return result == 1 ? outcome::done : judge(result);
}

outcome session::write(const void* from, std::size_t size, std::size_t& moved) {
  clear_thread_errors();
  auto result = SSL_write_ex(ssl_.get(), from, size, &moved);
  return result == 1 ? outcome::done : judge(result);
}

void session::shutdown() {
  ERR_clear_error();
  SSL_shutdown(ssl_.get());
}

int session::verify_error() const {
  return static_cast<int>(SSL_get_verify_result(ssl_.get()));
}

std::string session::describe_certificate() const {
  const auto* certificate = SSL_get0_peer_certificate(ssl_.get());
  return certificate != nullptr ? describe(*certificate) + ", valid for " + describe(names())
                                : "no certificate";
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
