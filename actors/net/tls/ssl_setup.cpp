#include "actors/net/tls/ssl_setup.hpp"

#include "actors/net/tls/certificate_fields.hpp"
#include "actors/net/tls/certificate_policy.hpp"
#include "actors/net/tls/cipher_suites.hpp"
#include "actors/net/tls/tls_session.hpp"

#include <algorithm>
#include <openssl/err.h>
#include <set>
#include <sys/socket.h>
#include <vector>

namespace troupe::tls {

namespace {

void set_algorithms(SSL_CTX* context, const tls_options& options) {
  if (options.min_version > options.max_version)
    throw tls_error{"the minimum TLS version is above the maximum"};
  const auto ciphers = cipher_list(options.cipher_suites);
  if (ciphers.empty() && options.max_version == version::tls1_2)
    throw tls_error{"none of the cipher suites can be used with TLS 1.2"};
  const bool needs_1_3 = options.min_version == version::tls1_3 || ciphers.empty();
  SSL_CTX_set_min_proto_version(context, needs_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION);
  SSL_CTX_set_max_proto_version(context, options.max_version == version::tls1_3 ? TLS1_3_VERSION
                                                                                : TLS1_2_VERSION);
  // The same limits as Go's, whatever openssl.cnf says: RSA from 1024 bits, no SHA-1 signatures.
  SSL_CTX_set_security_level(context, 1);
  // No finite-field groups, whose cost for the server a client could choose. One unknown name
  // fails a list: the first needs OpenSSL 3.5, and the FIPS provider lacks the second.
  std::string groups;
  for (const auto* name : {"X25519MLKEM768", "X25519", "P-256", "P-384", "P-521"})
    if (SSL_CTX_set1_groups_list(context, name) == 1)
      groups.append(groups.empty() ? "" : ":").append(name);
  if (groups.empty() || SSL_CTX_set1_groups_list(context, groups.c_str()) != 1)
    throw_error("failed to set the TLS key exchange groups");
  ERR_clear_error();
  constexpr auto suites_1_3 =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
  if (SSL_CTX_set_ciphersuites(context, suites_1_3) != 1
      || (!ciphers.empty() && SSL_CTX_set_cipher_list(context, ciphers.c_str()) != 1))
    throw_error("failed to set the TLS cipher suites");
}

/// In TLS 1.3, OpenSSL accepts whichever key share the client has sent, and P-384 or P-521 triple
/// the cost of a handshake. So this asks for P-256 if the client offers it too, as in TLS 1.2.
int avoid_slow_groups(SSL* ssl, int*, void*) {
  const auto groups_in = [ssl](unsigned extension) {
    const unsigned char* data = nullptr;
    std::size_t size = 0;
    std::vector<int> groups;
    if (SSL_client_hello_get0_ext(ssl, extension, &data, &size) == 1)
      for (std::size_t at = 2; at + 1 < size; at += 2)
        groups.push_back((data[at] << 8) | data[at + 1]);
    return groups;
  };
  constexpr int p256 = 23;
  constexpr int p384 = 24;
  constexpr int p521 = 25;
  constexpr int post_quantum = 0x11ec;
  const auto offered = groups_in(TLSEXT_TYPE_supported_groups);
  // Only the first number of a key share is a group.
  const auto share = groups_in(TLSEXT_TYPE_key_share);
  if (SSL_get_max_proto_version(ssl) == TLS1_3_VERSION && !share.empty()
      && (share.front() == p384 || share.front() == p521) && std::ranges::contains(offered, p256)
      && !std::ranges::contains(offered, post_quantum))
    SSL_set1_groups_list(ssl, "P-256");
  return SSL_CLIENT_HELLO_SUCCESS;
}

/// Exempts the context's own chain from the security level. The other end may not need the
/// certificate with a SHA-1 signature, or may trust it directly.
void allow_weak_own_chain(SSL_CTX* context) {
  static const auto standard = SSL_CTX_get_security_callback(context);
  SSL_CTX_set_security_callback(context, [](const SSL* ssl, const SSL_CTX* of, int operation,
                                            int bits, int nid, void* other, void* data) {
    const bool is_own_chain = operation == SSL_SECOP_CA_MD || operation == SSL_SECOP_CA_KEY;
    return is_own_chain ? 1 : standard(ssl, of, operation, bits, nid, other, data);
  });
}

} // namespace

openssl_ptr<SSL_CTX> new_context(const tls_options& options, const certificate_list& ca) {
  ERR_clear_error();
  auto result = owned(SSL_CTX_new(TLS_method()));
  auto* context = result.get();
  if (context == nullptr)
    throw_error("failed to create a TLS context");
  set_algorithms(context, options);
  // The protocols above TLS frame their messages, so a missing close_notify truncates none.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION
                                 | SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER
                              | SSL_MODE_RELEASE_BUFFERS);
  allow_weak_own_chain(context);
  SSL_CTX_set_client_hello_cb(context, avoid_slow_groups, nullptr);
  SSL_CTX_set_cert_verify_callback(context, session::verify_chain, nullptr);
  add_trust_anchors(*SSL_CTX_get_cert_store(context), ca);
  return result;
}

void require_client_certificates(SSL_CTX& context, const certificate_list& ca) {
  SSL_CTX_set_verify(&context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  std::vector<const X509_NAME*> names;
  std::set<std::string_view> seen;
  std::size_t bytes = 0;
  for (const auto& each : ca) {
    const auto* subject = X509_get_subject_name(each.get());
    // Clients look for the issuer of their certificate, even if the file holds that certificate.
    const auto* issuer =
      X509_check_ca(each.get()) == 0 ? X509_get_issuer_name(each.get()) : subject;
    for (const auto* name : {subject, issuer})
      if (seen.insert(der_of(name)).second) {
        names.push_back(name);
        bytes += der_of(name).size() + 2;
      }
  }
  // Java refuses a handshake message above 32 KiB. Without a list, clients assume any CA.
  constexpr std::size_t max_list_bytes = 32'000;
  if (bytes > max_list_bytes)
    return;
  auto* list = sk_X509_NAME_new_reserve(nullptr, static_cast<int>(names.size()));
  SSL_CTX_set_client_CA_list(&context, list);
  for (const auto* name : names) {
    auto* copy = list != nullptr ? X509_NAME_dup(name) : nullptr;
    if (copy == nullptr)
      throw_error("failed to list the acceptable CAs");
    sk_X509_NAME_push(list, copy);
  }
}

BIO* new_socket_transport(int descriptor) {
  // A filter in front of OpenSSL's socket BIO that replaces only the write.
  static const BIO_METHOD* const method = [] {
    auto* result = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_FILTER, "socket without SIGPIPE");
    if (result == nullptr)
      throw_error("failed to create a TLS session");
    BIO_meth_set_write(result, [](BIO* bio, const char* from, int size) {
      const auto socket = static_cast<int>(BIO_get_fd(BIO_next(bio), nullptr));
      const auto sent =
        static_cast<int>(::send(socket, from, static_cast<std::size_t>(size), MSG_NOSIGNAL));
      BIO_clear_retry_flags(bio);
      if (BIO_sock_should_retry(sent) != 0)
        BIO_set_retry_write(bio);
      return sent;
    });
    BIO_meth_set_read(result, [](BIO* bio, char* to, int size) {
      const int received = BIO_read(BIO_next(bio), to, size);
      BIO_clear_retry_flags(bio);
      BIO_copy_next_retry(bio);
      return received;
    });
    BIO_meth_set_ctrl(result, [](BIO* bio, int command, long number, void* argument) {
      return BIO_ctrl(BIO_next(bio), command, number, argument);
    });
    return result;
  }();
  auto* socket = BIO_new_socket(descriptor, BIO_NOCLOSE);
  auto* filter = socket != nullptr ? BIO_new(method) : nullptr;
  if (filter == nullptr) {
    BIO_free(socket);
    throw_error("failed to create a TLS session");
  }
  return BIO_push(filter, socket);
}

openssl_ptr<SSL> new_connection(SSL_CTX& context, BIO* transport) {
  ERR_clear_error();
  auto* result = transport != nullptr ? SSL_new(&context) : nullptr;
  if (result == nullptr) {
    BIO_free_all(transport);
    throw_error("failed to create a TLS session");
  }
  SSL_set_bio(result, transport, transport);
  return owned(result);
}

} // namespace troupe::tls
