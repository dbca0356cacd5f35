#pragma once

#include "actors/net/tls/tls_stream.hpp"
#include "test/actors/peer/certificates.hpp"
#include "test/actors/peer/raw_client.hpp"

#include <gtest/gtest.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::test {

/// A plain OpenSSL client without a socket. It does not verify the server.
class memory_client {
public:
  explicit memory_client(const peer::certificate_files& own = {}) {
    if (!own.certificate.empty()) {
      SSL_use_certificate_chain_file(ssl(), own.certificate.c_str());
      SSL_use_PrivateKey_file(ssl(), own.key.c_str(), SSL_FILETYPE_PEM);
    }
    // With this order the handshake has two flights, whatever openssl.cnf prefers.
    SSL_set1_groups_list(ssl(), "X25519:P-256:P-384");
    SSL_set_bio(ssl(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(ssl());
  }

  SSL* ssl() const {
    return ssl_.get();
  }

  /// Takes bytes of the server, continues the handshake, and returns the bytes for the server.
  std::string exchange(const std::vector<char>& input = {}) const {
    BIO_write(SSL_get_rbio(ssl()), input.data(), static_cast<int>(input.size()));
    SSL_do_handshake(ssl());
    ERR_clear_error();
    std::string output(BIO_ctrl_pending(SSL_get_wbio(ssl())), '\0');
    BIO_read(SSL_get_wbio(ssl()), output.data(), static_cast<int>(output.size()));
    return output;
  }

  std::string encrypt(std::string_view plaintext) const {
    SSL_write(ssl(), plaintext.data(), static_cast<int>(plaintext.size()));
    return exchange();
  }

  std::string decrypt(const std::vector<char>& input) const {
    exchange(input);
    std::string result;
    char buffer[4096];
    for (std::size_t size = 0; SSL_read_ex(ssl(), buffer, sizeof buffer, &size) == 1;)
      result.append(buffer, size);
    return result;
  }

  /// Runs a whole handshake and returns the server's outcome.
  tls::outcome connect(tls::stream& server) const {
    auto outcome = tls::outcome::wants_read;
    for (auto sent = exchange(); outcome == tls::outcome::wants_read && !sent.empty();) {
      std::string_view input = sent;
      std::vector<char> output;
      outcome = server.handshake(input, output);
      sent = exchange(output);
    }
    return outcome;
  }

private:
  tls::openssl_ptr<SSL_CTX> context_{SSL_CTX_new(TLS_client_method())};
  tls::openssl_ptr<SSL> ssl_{SSL_new(context_.get())};
};

/// A CA, a client certificate with the CN "alice", and options for mutual TLS.
struct tls_fixture : testing::Test {
  peer::temp_directory directory;
  peer::certificate_authority ca{directory.path / "ca"};
  peer::certificate_files own = ca.issue({.common_name = "server"});
  peer::certificate_files alice = ca.issue({.common_name = "alice"});
  tls::tls_options options{.certificate = own.certificate, .key = own.key, .ca = ca.file()};
};

} // namespace troupe::test
