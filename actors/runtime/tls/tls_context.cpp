#include "actors/runtime/tls/tls_context.hpp"

#include "actors/runtime/log/log.hpp"
#include "actors/runtime/tls/certificate_files.hpp"
#include "actors/runtime/tls/certificate_policy.hpp"
#include "actors/runtime/tls/cipher_suites.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <ctime>
#include <functional>
#include <mutex>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <utility>

namespace troupe::tls {

namespace {

/// The contents of all files of a port.
struct credentials {
  key_pair server;
  /// Empty: `server` is presented on outgoing connections too.
  key_pair client;
  certificate_list ca;
  revocation_lists revoked;
};

/// Everything that is derived from one version of the credentials.
struct loaded_context {
  credentials source;
  std::shared_ptr<SSL_CTX> server;
  std::shared_ptr<SSL_CTX> client;
  std::shared_ptr<const certificate_policy> policy;
  std::vector<certificate_expiry> expiries;
};

/// Inode, size and change time, which also follows a change of permissions. Symbolic links are
/// followed, so the swap of a Kubernetes secret counts as a change. Zeros for a missing file.
using file_stamp = std::array<std::int64_t, 4>;

file_stamp stamp_of(const std::filesystem::path& file) {
  struct stat seen = {};
  if (stat(file.c_str(), &seen) != 0)
    return {};
  return {static_cast<std::int64_t>(seen.st_ino), seen.st_size, seen.st_ctim.tv_sec,
          seen.st_ctim.tv_nsec};
}

/// Files that are valid or invalid together.
struct file_group {
  std::vector<std::filesystem::path> files;
  std::function<void(credentials&)> read;
  std::vector<file_stamp> stamps = {};
  /// Why the last attempt to read them failed; empty if it succeeded.
  std::string error = {};

  bool failing() const {
    return !error.empty();
  }

  /// Returns whether a file has changed since the last call.
  bool update_stamps() {
    std::vector<file_stamp> now(files.size());
    std::ranges::transform(files, now.begin(), stamp_of);
    return std::exchange(stamps, now) != now;
  }
};

/// `options` must outlive the result.
std::vector<file_group> file_groups_of(const tls_options& options) {
  std::vector<file_group> result;
  result.push_back({{options.certificate, options.key}, [&](credentials& to) {
                      to.server = read_key_pair(options.certificate, options.key);
                    }});
  if (!options.client_certificate.empty() || !options.client_key.empty())
    result.push_back({{options.client_certificate, options.client_key}, [&](credentials& to) {
                        to.client = read_key_pair(options.client_certificate, options.client_key);
                      }});
  if (!options.ca.empty())
    result.push_back({{options.ca}, [&](credentials& to) { to.ca = read_ca_bundle(options.ca); }});
  if (!options.crl.empty())
    result.push_back(
      {{options.crl}, [&](credentials& to) { to.revoked = read_revocation_lists(options.crl); }});
  return result;
}

int select_http_version(SSL*, const unsigned char** selected, unsigned char* selected_size,
                        const unsigned char* offered, unsigned offered_size, void*) {
  static constexpr unsigned char ours[] = "\x02h2\x08http/1.1\x08http/1.0";
  unsigned char* found = nullptr;
  if (SSL_select_next_proto(&found, selected_size, ours, sizeof ours - 1, offered, offered_size)
      != OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  *selected = found;
  return SSL_TLSEXT_ERR_OK;
}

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
  // No finite-field groups, whose cost for the server a client could choose. The first list needs
  // OpenSSL 3.5.
  if (SSL_CTX_set1_groups_list(context, "X25519MLKEM768:X25519:P-256:P-384:P-521") != 1
      && SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384:P-521") != 1)
    throw_error("failed to set the TLS key exchange groups");
  ERR_clear_error();
  constexpr auto suites_1_3 =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
  if (SSL_CTX_set_ciphersuites(context, suites_1_3) != 1
      || (!ciphers.empty() && SSL_CTX_set_cipher_list(context, ciphers.c_str()) != 1))
    throw_error("failed to set the TLS cipher suites");
}

std::shared_ptr<SSL_CTX> new_context(const tls_options& options, const key_pair& own,
                                     const std::filesystem::path& own_file,
                                     const certificate_list& ca, port which) {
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
  // A peer's certificate file may hold only the leaf, with its intermediates in the CA file.
  if (which == port::client)
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_cert_verify_callback(context, session::verify_chain, nullptr);
  if (!use_key_pair(*context, own))
    throw_error("failed to load TLS certificate file " + own_file.string());
  add_trust_anchors(*SSL_CTX_get_cert_store(context), ca);
  return result;
}

void add_expiry(std::vector<certificate_expiry>& to, std::string_view kind,
                const std::filesystem::path& file, const certificate_list& certificates) {
  const auto first = std::ranges::min_element(certificates, std::less{},
                                              [](const auto& each) { return expiry_of(*each); });
  if (first != certificates.end())
    to.push_back({kind, file, subject_of(**first), expiry_of(**first)});
}

std::shared_ptr<const loaded_context> build(const tls_options& options, port which,
                                            const credentials& from) {
  auto result = std::make_shared<loaded_context>();
  result->source = from;
  result->server = new_context(options, from.server, options.certificate, from.ca, which);
  const bool verifies_clients = options.client_certificates && !from.ca.empty();
  SSL_CTX_set_verify(result->server.get(),
                     verifies_clients ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT
                                      : SSL_VERIFY_NONE,
                     nullptr);
  if (which == port::client)
    SSL_CTX_set_alpn_select_cb(result->server.get(), select_http_version, nullptr);
  result->client = from.client.key
                     ? new_context(options, from.client, options.client_certificate, from.ca, which)
                     : new_context(options, from.server, options.certificate, from.ca, which);
  SSL_CTX_set_verify(result->client.get(), options.self_signed ? SSL_VERIFY_NONE : SSL_VERIFY_PEER,
                     nullptr);
  if (from.ca.empty() && !options.self_signed && which == port::peer)
    SSL_CTX_set_default_verify_paths(result->client.get());
  result->policy = std::make_shared<certificate_policy>(certificate_policy{
    from.revoked, options.allowed_common_names, options.allowed_hosts, which == port::peer});
  add_expiry(result->expiries, "certificate", options.certificate, from.server.chain);
  add_expiry(result->expiries, "client_certificate", options.client_certificate, from.client.chain);
  add_expiry(result->expiries, "ca", options.ca, from.ca);
  return result;
}

/// Takes over `transport`, also if it throws.
SSL* new_connection(SSL_CTX& context, BIO* transport) {
  ERR_clear_error();
  auto* result = transport != nullptr ? SSL_new(&context) : nullptr;
  if (result == nullptr) {
    BIO_free(transport);
    throw_error("failed to create a TLS session");
  }
  SSL_set_bio(result, transport, transport);
  return result;
}

std::string rfc3339(std::time_t seconds) {
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  char text[32];
  return {text, std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts)};
}

} // namespace

std::string_view name_of(port which) {
  return which == port::peer ? "peer" : "client";
}

struct tls_context::parts {
  parts(tls_options given, port served)
      : options(std::move(given)), which(served), groups(file_groups_of(options)) {}

  struct reload_result {
    bool loaded = false;
    std::optional<std::string> error;
  };

  std::shared_ptr<const loaded_context> in_use() const {
    const std::scoped_lock lock{state_mutex};
    return current;
  }

  enum class scope : std::uint8_t { changed, changed_or_failing };

  reload_result reload(scope files) {
    const std::scoped_lock lock{reload_mutex};
    reload_result result;
    auto next = in_use();
    for (auto& group : groups) {
      const bool due = group.update_stamps();
      if (!due && !(files == scope::changed_or_failing && group.failing()))
        continue;
      try {
        auto changed = next->source;
        group.read(changed);
        next = build(options, which, changed);
        group.error.clear();
        result.loaded = true;
      } catch (const tls_error& error) {
        if (std::exchange(group.error, error.what()) == error.what() && !due)
          continue;
        result.error = result.error ? *result.error + "; " + error.what() : error.what();
      }
    }
    const std::scoped_lock state_lock{state_mutex};
    current = std::move(next);
    counts.loaded += result.loaded ? 1 : 0;
    counts.refused += result.error ? 1 : 0;
    counts.failing = std::ranges::any_of(groups, &file_group::failing);
    if (result.loaded)
      next_warning = {};
    return result;
  }

  /// Reloads changed files, logs the result, and returns what is in use then.
  std::shared_ptr<const loaded_context> refresh(scope files = scope::changed) {
    const auto result = reload(files);
    if (result.error)
      log::warn("failed to reload " + std::string{name_of(which)}
                  + " certificates; keeping the old ones",
                {{"error", *result.error}});
    if (result.loaded)
      log::info("reloaded " + std::string{name_of(which)} + " certificates");
    return in_use();
  }

  const tls_options options;
  const port which;
  std::atomic<std::uint64_t> failed_handshakes = 0;

  /// Held while files are read, so that a handshake waits for a reload that is under way.
  std::mutex reload_mutex;
  std::vector<file_group> groups;

  /// Guards the rest, and is never held during I/O.
  mutable std::mutex state_mutex;
  std::shared_ptr<const loaded_context> current;
  reload_counts counts;
  std::chrono::system_clock::time_point next_warning;
};

tls_context::tls_context(tls_options options, port which)
    : parts_(std::make_unique<parts>(std::move(options), which)) {
  const auto& given = parts_->options;
  if (given.client_certificates && given.ca.empty() && !given.self_signed)
    throw tls_error{"a trusted CA file is required to verify certificates on the "
                    + std::string{name_of(which)} + " port"};
  credentials loaded;
  for (auto& group : parts_->groups) {
    group.update_stamps();
    group.read(loaded);
  }
  parts_->current = build(given, which, loaded);
}

tls_context::~tls_context() = default;

bool tls_context::wants_clients_at_home() const {
  const auto& options = parts_->options;
  return options.client_certificates && !options.ca.empty() && options.clients_at_home;
}

session tls_context::accept(int descriptor) {
  return accept(BIO_new_socket(descriptor, BIO_NOCLOSE));
}

session tls_context::accept(BIO* transport) {
  const auto loaded = parts_->refresh();
  auto* ssl = new_connection(*loaded->server, transport);
  SSL_set_accept_state(ssl);
  return {ssl, loaded->policy};
}

session tls_context::connect(int descriptor, const std::string& host) {
  const auto loaded = parts_->refresh();
  auto* ssl = new_connection(*loaded->client, BIO_new_socket(descriptor, BIO_NOCLOSE));
  session result{ssl, loaded->policy};
  SSL_set_connect_state(ssl);
  const auto& name = parts_->options.server_name.empty() ? host : parts_->options.server_name;
  if (name.empty() || X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name.c_str()) == 1)
    return result;
  SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  if (SSL_set1_host(ssl, name.c_str()) != 1)
    throw_error("invalid TLS server name " + name);
  SSL_set_tlsext_host_name(ssl, name.c_str());
  return result;
}

void tls_context::maintain(std::chrono::system_clock::time_point now) {
  // A failure may be transient, such as a lack of file descriptors.
  const auto loaded = parts_->refresh(parts::scope::changed_or_failing);
  {
    const std::scoped_lock lock{parts_->state_mutex};
    if (now < parts_->next_warning)
      return;
    parts_->next_warning = now + warning_interval;
  }
  for (const auto& each : loaded->expiries) {
    const std::chrono::seconds left{each.unix_seconds - std::chrono::system_clock::to_time_t(now)};
    if (left > warning_period)
      continue;
    log::warn(left.count() > 0 ? "TLS certificate expires soon; replace the file"
                               : "TLS certificate has expired; replace the file",
              {{"port", name_of(parts_->which)},
               {"path", each.file},
               {"subject", each.subject},
               {"not-after", rfc3339(each.unix_seconds)}});
  }
}

tls_context::reload_counts tls_context::reloads() const {
  const std::scoped_lock lock{parts_->state_mutex};
  return parts_->counts;
}

std::vector<certificate_expiry> tls_context::expiries() const {
  return parts_->in_use()->expiries;
}

void tls_context::count_failed_handshake() {
  ++parts_->failed_handshakes;
}

std::uint64_t tls_context::failed_handshakes() const {
  return parts_->failed_handshakes;
}

} // namespace troupe::tls
