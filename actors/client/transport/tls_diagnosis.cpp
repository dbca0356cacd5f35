#include "actors/client/transport/tls_diagnosis.hpp"

#include "actors/client/dial/transport.hpp"

#include <array>

namespace troupe::clients {

namespace {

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

std::string diagnose_tls(const dial::address& to, const dial::tls_credentials* credentials,
                         const std::string& flag_prefix) {
  auto expects_tls = to.name() + " expects TLS; use "
                     + (to.unix_path.empty() ? "an https://" : "a unixs://") + " endpoint and "
                     + flag_prefix + "cacert";
  try {
    if (to.tls) {
      probe_tls(to, *credentials);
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

} // namespace troupe::clients
