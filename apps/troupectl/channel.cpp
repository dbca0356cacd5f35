#include "apps/troupectl/channel.hpp"

#include "actors/client/dial/transport.hpp"

#include <array>
#include <grpcpp/security/tls_credentials_options.h>

namespace troupe::ctl {

namespace {

int milliseconds(std::chrono::nanoseconds span) {
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(span).count());
}

std::shared_ptr<grpc::ChannelCredentials> unverified_tls(const dial::tls_credentials& own) {
  namespace tls = grpc::experimental;
  tls::TlsChannelCredentialsOptions options;
  options.set_verify_server_certs(false);
  options.set_certificate_verifier(std::make_shared<tls::NoOpCertificateVerifier>());
  options.set_check_call_host(false);
  if (!own.certificate().empty()) {
    options.set_certificate_provider(std::make_shared<tls::StaticDataCertificateProvider>(
      std::vector<tls::IdentityKeyCertPair>{{own.key(), own.certificate()}}));
    options.watch_identity_key_cert_pairs();
  }
  return tls::TlsCredentials(options);
}

grpc::ChannelArguments channel_arguments(const dial::address& to, const client_options& options) {
  constexpr int default_request_bytes = 2 << 20;
  grpc::ChannelArguments result;
  result.SetMaxSendMessageSize(options.max_request_bytes > 0 ? options.max_request_bytes
                                                             : default_request_bytes);
  result.SetMaxReceiveMessageSize(options.max_receive_bytes > 0 ? options.max_receive_bytes : -1);
  // As Go does: never more often than every 10 s.
  auto time = std::max<std::chrono::nanoseconds>(options.keepalive_time, std::chrono::seconds{10});
  result.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, milliseconds(time));
  result.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, milliseconds(options.keepalive_timeout));
  result.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  // Despite its name, this is the minimum timeout of a connection attempt, handshake included.
  result.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                to.tls ? std::max(100, milliseconds(options.dial_timeout)) : 100);
  result.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  result.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // Clients in one process share no connection: `check perf` counts on it.
  result.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  if (to.tls && !to.unix_path.empty())
    result.SetSslTargetNameOverride(to.server_name());
  return result;
}

/// Starts HTTP/2 over TLS and waits for the server's first byte, which shows that the server has
/// accepted the client's certificate.
/// @throws dial::transport_error
void probe_tls(dial::address to, const dial::tls_credentials& credentials) {
  using namespace std::string_view_literals;
  constexpr auto preface_and_settings = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"sv;
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  to.tls = true;
  dial::transport connection{to, &credentials, "h2", until};
  connection.send_all(preface_and_settings, until);
  std::array<std::uint8_t, 1> first{};
  connection.receive_some(first, until);
}

} // namespace

std::shared_ptr<grpc::Channel> make_channel(const dial::address& to,
                                            const client_options& options) {
  const auto credentials = [&] {
    if (!to.tls)
      return grpc::InsecureChannelCredentials();
    const auto& own = *options.credentials;
    return own.flags().skip_verify ? unverified_tls(own)
                                   : grpc::SslCredentials({own.ca(), own.key(), own.certificate()});
  };
  return grpc::CreateCustomChannel(to.name(), credentials(), channel_arguments(to, options));
}

std::string diagnose_tls(const dial::address& to, const client_options& options) {
  auto expects_tls = to.name() + " expects TLS; use "
                     + (to.unix_path.empty() ? "an https://" : "a unixs://") + " endpoint and "
                     + options.tls.prefix + "cacert";
  try {
    if (to.tls) {
      probe_tls(to, *options.credentials);
      return {};
    }
    probe_tls(to, dial::tls_credentials{dial::tls_flags{.skip_verify = true}});
    return expects_tls;
  } catch (const dial::handshake_error& error) {
    if (to.tls)
      return error.what();
    return error.server_uses_tls ? expects_tls : std::string{};
  } catch (const std::runtime_error&) {
    return {}; // The endpoint is unreachable, which gRPC reports itself.
  }
}

} // namespace troupe::ctl
