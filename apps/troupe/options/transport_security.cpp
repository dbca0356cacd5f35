#include "apps/troupe/options/transport_security.hpp"

#include "actors/net/endpoint.hpp"
#include "actors/net/port/host_and_port.hpp"
#include "actors/net/tls/cipher_suites.hpp"
#include "apps/troupe/options/checks.hpp"
#include "apps/troupe/options/discovery_options.hpp"

#include <algorithm>
#include <initializer_list>
#include <iterator>
#include <string_view>

namespace troupe::options {

namespace {

/// The names of one port's TLS flags.
struct port_flags {
  std::string port;
  std::string certificate;
  std::string key;
  std::string client_certificate;
  std::string client_key;
  std::string auto_tls;
  std::string ca;
  std::string client_cert_auth;
  std::string crl;
  std::string allowed_cn;
  std::string allowed_hostname;

  /// The flags that restrict who may connect, all of which need `ca`.
  std::vector<std::string> restrictions() const {
    return {client_cert_auth, crl, allowed_cn, allowed_hostname};
  }

  /// `ca` and the restrictions.
  std::vector<std::string> verification() const {
    return {ca, client_cert_auth, crl, allowed_cn, allowed_hostname};
  }
};

port_flags client_flags() {
  return {.port = "client",
          .certificate = "cert-file",
          .key = "key-file",
          .client_certificate = "client-cert-file",
          .client_key = "client-key-file",
          .auto_tls = "auto-tls",
          .ca = "trusted-ca-file",
          .client_cert_auth = "client-cert-auth",
          .crl = "client-crl-file",
          .allowed_cn = "client-cert-allowed-cn",
          .allowed_hostname = "client-cert-allowed-hostname"};
}

port_flags peer_flags() {
  return {.port = "peer",
          .certificate = "peer-cert-file",
          .key = "peer-key-file",
          .client_certificate = "peer-client-cert-file",
          .client_key = "peer-client-key-file",
          .auto_tls = "peer-auto-tls",
          .ca = "peer-trusted-ca-file",
          .client_cert_auth = "peer-client-cert-auth",
          .crl = "peer-crl-file",
          .allowed_cn = "peer-cert-allowed-cn",
          .allowed_hostname = "peer-cert-allowed-hostname"};
}

[[noreturn]] void refuse(const std::string& text) {
  throw option_error(1, text);
}

notice warning(std::string message, std::vector<log::field> with = {}) {
  return {log::level::warn, std::move(message), std::move(with)};
}

/// Returns the flags among `names` that are set to something other than their default.
std::vector<std::string> in_use(const settings& given, std::vector<std::string> names) {
  std::erase_if(names, [&](const auto& name) { return !given.differs(*find_flag(name)); });
  return names;
}

bool has_certificate_files(const settings& given, const port_flags& flags) {
  return !in_use(given, {flags.certificate, flags.key}).empty();
}

std::vector<url> urls_of(const settings& given, std::initializer_list<std::string_view> names) {
  std::vector<url> result;
  for (const auto name : names)
    std::ranges::copy(given.urls(name), std::back_inserter(result));
  return result;
}

tls::version version_of(const settings& given, const std::string& name, tls::version if_empty) {
  const auto& text = given.text(name);
  if (text.empty())
    return if_empty;
  if (text != "TLS1.2" && text != "TLS1.3")
    refuse("--" + name + ": unexpected TLS version \"" + text
           + "\" (must be one of: TLS1.2, TLS1.3)");
  return text == "TLS1.2" ? tls::version::tls1_2 : tls::version::tls1_3;
}

/// The options that both ports share.
tls::tls_options protocol_of(const settings& given) {
  tls::tls_options result;
  result.cipher_suites = given.list("cipher-suites");
  result.min_version = version_of(given, "tls-min-version", tls::version::tls1_2);
  result.max_version = version_of(given, "tls-max-version", tls::version::tls1_3);
  return result;
}

tls::self_signed_options self_signed_of(const settings& given, const std::vector<url>& listeners) {
  const auto years = given.count("self-signed-cert-validity");
  if (years == 0)
    refuse("--self-signed-cert-validity must be between 1 and 1000 years (set to "
           + std::to_string(years) + ")");
  tls::self_signed_options result{.hosts = {}, .validity_years = static_cast<std::uint32_t>(years)};
  for (const auto& one : listeners) {
    const auto host = one.is_unix() ? peer::tls_host_of_socket(one.host) : one.host;
    // Clients verify a Unix socket by its file name, unless that has the form of host and port.
    const auto file = one.host.substr(one.host.rfind('/') + 1);
    for (const auto& name : {host, one.is_unix() && !file.contains(':') ? file : host})
      if (!name.empty() && std::ranges::count(result.hosts, name) == 0)
        result.hosts.push_back(name);
  }
  return result;
}

/// The options of a port that has TLS, without those that verify clients.
tls::tls_options server_options_of(const settings& given, const port_flags& flags,
                                   const std::vector<url>& listeners,
                                   std::vector<notice>& notices) {
  auto result = protocol_of(given);
  result.client_certificates = false;
  result.clients_at_home = false;
  if (given.boolean(flags.auto_tls) && !has_certificate_files(given, flags)) {
    result.self_signed = self_signed_of(given, listeners);
    return result;
  }
  if (given.boolean(flags.auto_tls))
    notices.push_back(warning("ignoring " + flags.port + " auto TLS since certs given"));
  result.certificate = given.text(flags.certificate);
  result.key = given.text(flags.key);
  if (result.certificate.empty() || result.key.empty())
    refuse("KeyFile and CertFile must both be present[key: " + result.key.string() + ", cert: "
           + result.certificate.string() + "]: a " + flags.port + " URL with TLS needs --"
           + flags.certificate + " and --" + flags.key + ", or --" + flags.auto_tls);
  if (in_use(given, {flags.client_certificate, flags.client_key}).size() == 1)
    refuse("ClientKeyFile and ClientCertFile must both be present or both absent: set --"
           + flags.client_certificate + " and --" + flags.client_key + " together");
  return result;
}

/// As in etcd, a CA file alone demands client certificates.
void add_client_verification(const settings& given, const port_flags& flags,
                             tls::tls_options& options) {
  options.ca = given.text(flags.ca);
  if (const auto names = in_use(given, flags.restrictions()); options.ca.empty() && !names.empty())
    refuse("--" + names.front() + " requires --" + flags.ca
           + ": the system's CA certificates are not used to verify " + flags.port + "s");
  options.client_certificates = !options.ca.empty();
  options.crl = given.text(flags.crl);
  options.allowed_common_names = given.list(flags.allowed_cn);
  options.allowed_hosts = given.list(flags.allowed_hostname);
}

/// `schemes` completes etcd's wording, which differs between the ports.
void warn_of_plaintext(const settings& given, const port_flags& flags, const std::string& schemes,
                       const std::vector<url>& listeners, std::vector<notice>& notices) {
  const auto files = in_use(given, {flags.certificate, flags.key, flags.auto_tls, flags.ca,
                                    flags.crl, flags.allowed_cn, flags.allowed_hostname});
  for (const auto& one : listeners) {
    if (one.uses_tls())
      continue;
    const std::vector<log::field> with{
      {flags.port == "peer" ? "peer-url" : "client-url", one.to_string()}};
    if (!files.empty())
      notices.push_back(
        warning("scheme is " + schemes
                  + " while key and cert files are present; ignoring key and cert files",
                with));
    if (given.boolean(flags.client_cert_auth))
      notices.push_back(warning("scheme is " + schemes + " while --" + flags.client_cert_auth
                                  + " is enabled; ignoring client cert auth for this URL",
                                with));
  }
}

notice starting_with_tls(const port_flags& flags, const tls::tls_options& options) {
  return {log::level::info,
          "starting with " + flags.port + " TLS",
          {{"cert-file", options.certificate},
           {"trusted-ca-file", options.ca},
           {"crl-file", options.crl},
           {"cipher-suites", options.cipher_suites}}};
}

bool is_plaintext_beyond_this_machine(const url& one) {
  return !one.uses_tls() && !one.is_unix() && one.host != "localhost" && !is_loopback(one.host);
}

/// Refuses a port that other hosts can reach without the certificate that the flags demand. A
/// plaintext URL beside a TLS one is taken as intended, as during a move to TLS.
void require_tls_for_verification(const settings& given, const port_flags& flags,
                                  const std::vector<url>& listeners) {
  const auto names = in_use(given, flags.verification());
  const auto open = std::ranges::find_if(listeners, is_plaintext_beyond_this_machine);
  if (!names.empty() && open != listeners.end() && std::ranges::none_of(listeners, &url::uses_tls))
    refuse("--" + names.front() + " cannot protect " + open->to_string()
           + ", which has no TLS: use an https URL, or remove the flag to admit any " + flags.port);
}

bool lists_other_members(const settings& given) {
  return given.is_set("initial-cluster")
         && std::ranges::any_of(given.list("initial-cluster"), [&](const std::string& member) {
              return !member.starts_with(given.text("name") + "=");
            });
}

notice unauthenticated_peers(const settings& given, const std::string& advice) {
  return warning("peer traffic is not authenticated: any host that reaches the peer port can act "
                 "as a member; "
                   + advice + ", or a trusted network",
                 {{"listen-peer-urls", given.list("listen-peer-urls")}});
}

} // namespace

void check_tls_protocol(const settings& given) {
  const auto options = protocol_of(given);
  if (options.min_version > options.max_version)
    refuse("min version (" + given.text("tls-min-version") + ") is greater than max version ("
           + given.text("tls-max-version") + ")");
  if (options.min_version == tls::version::tls1_3 && !options.cipher_suites.empty())
    refuse("cipher suites cannot be configured when only TLS1.3 is enabled");
  for (const auto& name : options.cipher_suites)
    if (!tls::is_cipher_suite(name))
      refuse("unexpected TLS cipher suite \"" + name + "\" in --cipher-suites");
}

std::optional<tls::tls_options> client_tls_of(const settings& given, std::vector<notice>& notices) {
  const auto flags = client_flags();
  warn_of_plaintext(given, flags, "http or unix",
                    urls_of(given, {"listen-client-urls", "listen-client-http-urls"}), notices);
  const auto listeners =
    urls_of(given, {"listen-client-urls", "listen-client-http-urls", "listen-metrics-urls"});
  require_tls_for_verification(given, flags, listeners);
  const auto secure = std::ranges::find_if(listeners, &url::uses_tls);
  if (secure == listeners.end())
    return std::nullopt;
  if (!has_certificate_files(given, flags) && !given.boolean(flags.auto_tls))
    refuse("TLS key/cert (--cert-file, --key-file) must be provided for client url "
           + secure->to_string() + " with HTTPS scheme");
  auto result = server_options_of(given, flags, listeners, notices);
  add_client_verification(given, flags, result);
  if (!result.allowed_common_names.empty() && !result.allowed_hosts.empty())
    refuse("--client-cert-allowed-cn and --client-cert-allowed-hostname are mutually exclusive");
  if (result.self_signed)
    notices.push_back(warning("--auto-tls encrypts client traffic but does not authenticate this "
                              "member: its certificate is self-signed"));
  notices.push_back(starting_with_tls(flags, result));
  return result;
}

std::optional<tls::tls_options> peer_tls_of(const settings& given, std::vector<notice>& notices) {
  const auto flags = peer_flags();
  const auto listeners = given.urls("listen-peer-urls");
  require_tls_for_verification(given, flags, listeners);
  warn_of_plaintext(given, flags, "HTTP", listeners, notices);
  if ((uses_discovery(given) || lists_other_members(given))
      && std::ranges::any_of(listeners, is_plaintext_beyond_this_machine))
    notices.push_back(unauthenticated_peers(given, "use https peer URLs with --peer-cert-file"));
  for (const auto& advertised : given.urls("initial-advertise-peer-urls"))
    if (advertised.uses_tls() && std::ranges::none_of(listeners, &url::uses_tls))
      notices.push_back(warning("an advertised peer URL uses TLS, but no peer listener does",
                                {{"url", advertised.to_string()}}));
  if (std::ranges::none_of(listeners, &url::uses_tls))
    return std::nullopt;
  auto result = server_options_of(given, flags, listeners, notices);
  if (result.self_signed) {
    // No CA can verify the certificates that the other members create.
    if (const auto names = in_use(given, flags.verification()); !names.empty())
      refuse("--" + names.front()
             + " cannot verify peers with --peer-auto-tls: use --peer-cert-file and "
               "--peer-key-file, or remove the flag to admit any peer");
    if (const auto names = in_use(given, {flags.client_certificate, flags.client_key});
        !names.empty())
      notices.push_back(
        warning("these flags are ignored with --peer-auto-tls", {{"flags", names}}));
  } else {
    add_client_verification(given, flags, result);
    result.clients_at_home = !given.boolean("peer-skip-client-san-verification");
    result.client_certificate = given.text(flags.client_certificate);
    result.client_key = given.text(flags.client_key);
  }
  if (!result.client_certificates)
    notices.push_back(
      unauthenticated_peers(given, "use --peer-cert-file with --peer-trusted-ca-file"));
  notices.push_back(starting_with_tls(flags, result));
  return result;
}

void check_peer_schemes(const settings& given) {
  const auto members = founding_cluster(given);
  if (members.size() < 2)
    return;
  const auto listeners = given.urls("listen-peer-urls");
  const auto is_usable = [&](const std::string& text) {
    return std::ranges::count(listeners, parse_urls(text).urls.front().uses_tls(), &url::uses_tls)
           > 0;
  };
  for (const auto& member : members)
    if (std::ranges::none_of(member.peer_urls, is_usable))
      refuse("--initial-cluster " + member.peer_urls.front()
             + ": all peer URLs must use the same scheme as --listen-peer-urls "
             + listeners.front().to_string()
             + "; to mix plaintext and TLS, listen on one URL of each kind");
}

} // namespace troupe::options
