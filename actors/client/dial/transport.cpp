#include "actors/client/dial/transport.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace troupe::dial {

namespace {

bool try_again() {
  return errno == EAGAIN || errno == EINTR;
}

/// A write-only BIO whose data points to a descriptor. OpenSSL's socket BIO raises SIGPIPE.
const BIO_METHOD* socket_writer() {
  static const BIO_METHOD* const method = [] {
    auto* result = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket writer");
    BIO_meth_set_write(result, [](BIO* bio, const char* bytes, int size) {
      BIO_clear_retry_flags(bio);
      const auto sent = ::send(*static_cast<int*>(BIO_get_data(bio)), bytes,
                               static_cast<std::size_t>(size), MSG_NOSIGNAL);
      if (sent < 0 && try_again())
        BIO_set_retry_write(bio);
      return static_cast<int>(sent);
    });
    BIO_meth_set_ctrl(
      result, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return result;
  }();
  return method;
}

std::string verification_problem(long result, const address& to, const tls_flags& flags) {
  const std::string cause = X509_verify_cert_error_string(result);
  switch (result) {
  case X509_V_ERR_HOSTNAME_MISMATCH:
  case X509_V_ERR_IP_ADDRESS_MISMATCH:
    if (!flags.server_name.empty())
      return "the server's certificate is not valid for the discovery domain " + flags.server_name;
    return "the server's certificate is not valid for " + to.server_name()
           + "; use an endpoint that the certificate names";
  case X509_V_ERR_CERT_HAS_EXPIRED:
  case X509_V_ERR_CERT_NOT_YET_VALID:
    return "the server's " + cause + "; check its dates and this machine's clock";
  case X509_V_ERR_INVALID_PURPOSE:
    return "the server's certificate does not allow the usage serverAuth";
  default:
    return "the server's certificate is not trusted (" + cause + "); set " + flags.prefix
           + "cacert to its root CA";
  }
}

} // namespace

transport::descriptor::~descriptor() {
  reset(-1);
}

void transport::descriptor::reset(int other) {
  if (fd >= 0)
    close(fd);
  fd = other;
}

transport::transport(const address& to, const tls_credentials* credentials,
                     std::string_view protocol, deadline until)
    : to_{to} {
  connect(until);
  if (to.tls)
    handshake(*credentials, protocol, until);
}

void transport::connect(deadline until) {
  // Returns 0 or an errno value.
  const auto attempt = [&](const sockaddr* where, socklen_t size) {
    socket_.reset(socket(where->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (fd() >= 0 && ::connect(fd(), where, size) == 0)
      return 0;
    int error = errno;
    if (error == EINPROGRESS) {
      wait(POLLOUT, until);
      socklen_t error_size = sizeof error;
      getsockopt(fd(), SOL_SOCKET, SO_ERROR, &error, &error_size);
    }
    return error;
  };
  int error = ENAMETOOLONG;
  if (to_.unix_path.empty()) {
    const addrinfo hints{.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    const auto port = to_.port.empty() ? "443" : to_.port; // gRPC's default
    addrinfo* found = nullptr;
    if (const int failure = getaddrinfo(to_.host.c_str(), port.c_str(), &hints, &found))
      throw transport_error(to_.name() + ": " + gai_strerror(failure));
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> all{found, freeaddrinfo};
    for (const auto* each = found; each != nullptr && error != 0; each = each->ai_next)
      error = attempt(each->ai_addr, each->ai_addrlen);
    const int on = 1;
    setsockopt(fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  } else if (sockaddr_un where{.sun_family = AF_UNIX};
             to_.unix_path.size() < sizeof where.sun_path) {
    to_.unix_path.copy(where.sun_path, to_.unix_path.size());
    error = attempt(reinterpret_cast<const sockaddr*>(&where), sizeof where);
  }
  if (error != 0)
    throw transport_error("cannot connect to " + to_.name() + ": " + std::strerror(error));
}

void transport::handshake(const tls_credentials& credentials, std::string_view protocol,
                          deadline until) {
  flags_ = credentials.flags();
  ssl_.reset(SSL_new(credentials.context()));
  auto* ssl = ssl_.get();
  auto* writer = BIO_new(socket_writer());
  if (ssl == nullptr || writer == nullptr)
    throw std::bad_alloc{};
  BIO_set_data(writer, &socket_.fd);
  BIO_set_init(writer, 1);
  SSL_set_bio(ssl, BIO_new_socket(fd(), BIO_NOCLOSE), writer);
  SSL_set_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_set_options(ssl, SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_set_read_ahead(ssl, 1);
  const auto offer = static_cast<char>(protocol.size()) + std::string{protocol};
  SSL_set_alpn_protos(ssl, reinterpret_cast<const unsigned char*>(offer.data()),
                      static_cast<unsigned>(offer.size()));
  // An empty name would turn the check off.
  auto name = flags_.server_name.empty() ? to_.server_name() : flags_.server_name;
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name.c_str()) != 1
      && (name.empty() || SSL_set1_host(ssl, name.c_str()) != 1
          || SSL_set_tlsext_host_name(ssl, name.data()) != 1))
    throw transport_error(to_.name() + " has no valid host name to verify a certificate against");
  const auto on_certificate_request = [](SSL*, void* requested) {
    *static_cast<bool*>(requested) = true;
    return 1;
  };
  SSL_set_cert_cb(ssl, on_certificate_request, &certificate_requested_);
  ERR_clear_error();
  for (int result = SSL_connect(ssl); result != 1; result = SSL_connect(ssl)) {
    if (!would_block(result))
      fail_tls("handshake");
    wait(SSL_want_write(ssl) ? POLLOUT : POLLIN, until);
  }
}

void transport::wait(short events, deadline until) const {
  for (pollfd waited{.fd = fd(), .events = events};;) {
    const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(until - deadline::clock::now()).count();
    if (left <= 0)
      throw transport_error("timed out waiting for " + to_.name());
    if (poll(&waited, 1, static_cast<int>(std::min<std::int64_t>(left, INT_MAX))) > 0)
      return;
  }
}

bool transport::would_block(int result) const {
  const int error = SSL_get_error(ssl_.get(), result);
  return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
}

void transport::fail_tls(const std::string& action) const {
  const auto error = ERR_get_error();
  ERR_clear_error();
  const char* reason = ERR_reason_error_string(error);
  const std::string cause = reason == nullptr ? "connection closed" : reason;
  if (received_)
    throw transport_error(action + ": " + cause);
  const auto failure = [&](const std::string& text, bool server_uses_tls = true) {
    return handshake_error("TLS handshake with " + to_.name() + " failed: " + text,
                           server_uses_tls);
  };
  const auto& prefix = flags_.prefix;
  if (const auto result = SSL_get_verify_result(ssl_.get());
      result != X509_V_OK && !flags_.skip_verify)
    throw failure(verification_problem(result, to_, flags_));
  if (certificate_requested_ && flags_.certificate.empty())
    throw failure("the server requires a client certificate (" + cause + "); set " + prefix
                  + "cert and " + prefix + "key");
  if (certificate_requested_)
    throw failure("the server rejected the client certificate (" + cause + "); check the CA, "
                  + "expiry, usage and revocation of " + prefix + "cert");
  const bool alert = !ERR_SYSTEM_ERROR(error) && ERR_GET_REASON(error) >= SSL_AD_REASON_OFFSET
                     && ERR_GET_REASON(error) < SSL_AD_REASON_OFFSET + 256;
  if (alert || SSL_get0_peer_certificate(ssl_.get()) != nullptr)
    throw failure(cause + "; check the server's TLS versions and cipher suites");
  throw failure(
    "the server did not respond with TLS (" + cause + "); if it has none, use an "
      + (to_.unix_path.empty() ? "http:// endpoint" : "endpoint with unix:// and no TLS flags"),
    false);
}

std::size_t transport::send(std::string_view bytes) {
  if (ssl_ == nullptr) {
    const auto count = ::send(fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count < 0 && !try_again())
      throw transport_error(std::string{"send: "} + std::strerror(errno));
    return count < 0 ? 0 : static_cast<std::size_t>(count);
  }
  std::size_t count = 0;
  if (SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &count) == 1 || would_block(0))
    return count;
  if (!received_) { // The server's alert, if it sent one, has the cause.
    ERR_clear_error();
    char ignored = 0;
    SSL_peek(ssl_.get(), &ignored, 1);
  }
  fail_tls("send");
}

std::size_t transport::receive(std::span<std::uint8_t> buffer) {
  if (ssl_ == nullptr) {
    const auto count = recv(fd(), buffer.data(), buffer.size(), 0);
    if (count < 0 && !try_again())
      throw transport_error(std::string{"recv: "} + std::strerror(errno));
    closed_ = count == 0;
    return count < 0 ? 0 : static_cast<std::size_t>(count);
  }
  std::size_t total = 0;
  while (total < buffer.size()) {
    std::size_t count = 0;
    if (SSL_read_ex(ssl_.get(), &buffer[total], buffer.size() - total, &count) != 1) {
      closed_ = received_ && SSL_get_error(ssl_.get(), 0) == SSL_ERROR_ZERO_RETURN;
      if (!closed_ && !would_block(0))
        fail_tls("recv");
      break;
    }
    received_ = true;
    total += count;
  }
  return total;
}

void transport::send_all(std::string_view bytes, deadline until) {
  while (!bytes.empty()) {
    wait(POLLOUT, until);
    bytes.remove_prefix(send(bytes));
  }
}

std::size_t transport::receive_some(std::span<std::uint8_t> buffer, deadline until) {
  for (;;) {
    if (const auto count = receive(buffer); count > 0 || closed_)
      return count;
    wait(POLLIN, until);
  }
}

} // namespace troupe::dial
