#include "actors/net/tls/tls_context.hpp"

#include "actors/net/tls/certificate_files.hpp"
#include "actors/net/tls/certificate_policy.hpp"
#include "actors/net/tls/ssl_setup.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/text/rfc3339.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <mutex>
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
  std::function<void(credentials&, load_report&)> read;
  /// Of the version in use.
  load_report report = {};
  std::vector<file_stamp> stamps = {};
  /// Why the last attempt to read them failed; empty if it succeeded.
  std::string error = {};

  bool failing() const {
    return !error.empty();
  }

  /// Throws if a file ends inside a block, unless the version in use has the same end.
  void refuse_half_written(const load_report& next) const {
    for (const auto& each : next.unfinished)
      if (std::ranges::count(report.unfinished, each) == 0)
        throw tls_error{"failed to load TLS file " + each.first.string()
                        + ": it ends inside a PEM block, so it may be half-written"};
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
  result.push_back({{options.certificate, options.key}, [&](credentials& to, load_report& report) {
                      to.server = read_key_pair(options.certificate, options.key, report);
                    }});
  if (!options.client_certificate.empty() || !options.client_key.empty())
    result.push_back(
      {{options.client_certificate, options.client_key}, [&](credentials& to, load_report& report) {
         to.client = read_key_pair(options.client_certificate, options.client_key, report);
       }});
  if (!options.ca.empty())
    result.push_back({{options.ca}, [&](credentials& to, load_report& report) {
                        to.ca = read_ca_bundle(options.ca, report);
                      }});
  if (!options.crl.empty())
    result.push_back({{options.crl}, [&](credentials& to, load_report&) {
                        to.revoked = read_revocation_lists(options.crl);
                      }});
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

std::shared_ptr<SSL_CTX> context_for(const tls_options& options, const key_pair& own,
                                     const std::filesystem::path& own_file,
                                     const certificate_list& ca, port which) {
  auto result = new_context(options, ca);
  // A peer's certificate file may hold only the leaf, with its intermediates in the CA file.
  if (which == port::client)
    SSL_CTX_set_mode(result.get(), SSL_MODE_NO_AUTO_CHAIN);
  if (own.key && !use_key_pair(*result, own))
    throw_error("failed to load TLS certificate file " + own_file.string());
  return result;
}

void add_expiry(std::vector<certificate_expiry>& to, std::string_view kind,
                const std::filesystem::path& file, const certificate_list& certificates) {
  const auto first = std::ranges::min_element(certificates, std::less{},
                                              [](const auto& each) { return expiry_of(*each); });
  if (first != certificates.end())
    to.push_back({kind, file, subject_of(**first), expiry_of(**first)});
}

std::vector<certificate_expiry> expiries_of(const tls_options& options, const credentials& from) {
  std::vector<certificate_expiry> result;
  add_expiry(result, "certificate", options.certificate, from.server.chain);
  if (!result.empty())
    result.front().is_self_signed = options.self_signed.has_value();
  add_expiry(result, "client_certificate", options.client_certificate, from.client.chain);
  add_expiry(result, "ca", options.ca, from.ca);
  return result;
}

std::shared_ptr<const loaded_context> build(const tls_options& options, port which,
                                            const credentials& from) {
  auto result = std::make_shared<loaded_context>();
  result->source = from;
  result->server = context_for(options, from.server, options.certificate, from.ca, which);
  if (options.client_certificates && !from.ca.empty())
    require_client_certificates(*result->server, from.ca);
  if (which == port::client)
    SSL_CTX_set_alpn_select_cb(result->server.get(), select_http_version, nullptr);
  result->client = from.client.key
                     ? context_for(options, from.client, options.client_certificate, from.ca, which)
                     : context_for(options, from.server, options.certificate, from.ca, which);
  SSL_CTX_set_verify(result->client.get(), options.self_signed ? SSL_VERIFY_NONE : SSL_VERIFY_PEER,
                     nullptr);
  if (from.ca.empty() && !options.self_signed && which == port::peer)
    add_trust_anchors(*SSL_CTX_get_cert_store(result->client.get()), read_system_cas());
  result->policy = std::make_shared<certificate_policy>(
    certificate_policy{from.revoked, options.allowed_common_names, options.allowed_hosts});
  result->expiries = expiries_of(options, from);
  return result;
}

void require_ca_file(const tls_options& options, port which) {
  if (options.client_certificates && options.ca.empty() && !options.self_signed)
    throw tls_error{"a trusted CA file is required to verify certificates on the "
                    + std::string{name_of(which)} + " port"};
}

/// Empty if the certificate is valid for longer than the warning period.
std::string expiry_warning(const certificate_expiry& of,
                           std::chrono::system_clock::time_point now) {
  const std::chrono::seconds left{of.unix_seconds - std::chrono::system_clock::to_time_t(now)};
  if (left > tls_context::warning_period)
    return {};
  return std::string{left.count() > 0 ? "TLS certificate expires soon"
                                      : "TLS certificate has expired"}
         + (of.is_self_signed ? "; restart after deleting the file" : "; replace the file");
}

void log_skipped(const load_report& report) {
  for (const auto& each : report.skipped)
    log::warn("ignored part of a TLS file", {{"error", each}});
}

/// Warns if a peer with the same settings would refuse this member.
void verify_own_chains(const tls_options& options, const loaded_context& loaded, warnings& to) {
  for (const bool is_client : {false, true}) {
    const bool separate = is_client && loaded.source.client.key;
    const auto reason =
      loaded.policy->verify((separate ? loaded.source.client : loaded.source.server).chain,
                            *SSL_CTX_get_cert_store(loaded.client.get()), is_client);
    const auto text = "peers with these settings would refuse "
                      + (separate ? options.client_certificate : options.certificate).string()
                      + ": " + reason;
    if (!reason.empty() && (!is_client || options.client_certificates)
        && std::ranges::count(to, text) == 0)
      to.push_back(text);
  }
}

} // namespace

std::string_view name_of(port which) {
  return which == port::peer ? "peer" : "client";
}

check_result check(const tls_options& options, port which) {
  check_result result;
  const auto attempt = [&](const auto& step) {
    try {
      step();
    } catch (const tls_error& error) {
      result.errors.emplace_back(error.what());
    }
  };
  attempt([&] { require_ca_file(options, which); });
  credentials loaded;
  load_report report;
  const auto groups = file_groups_of(options);
  // The first group is the key pair, which auto TLS may not have created yet.
  for (std::size_t i = options.self_signed ? 1 : 0; i < groups.size(); ++i)
    attempt([&] { groups[i].read(loaded, report); });
  result.warnings = report.skipped;
  for (const auto& each : expiries_of(options, loaded))
    if (const auto text = expiry_warning(each, std::chrono::system_clock::now()); !text.empty())
      result.warnings.push_back(text + " " + each.file.string() + " (subject \"" + each.subject
                                + "\", not after " + rfc3339(each.unix_seconds) + ")");
  attempt([&] {
    const auto built = build(options, which, loaded);
    if (result.errors.empty() && which == port::peer && !options.self_signed)
      verify_own_chains(options, *built, result.warnings);
  });
  return result;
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
        load_report report;
        group.read(changed, report);
        group.refuse_half_written(report);
        next = build(options, which, changed);
        log_skipped(report);
        group.report = std::move(report);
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
  require_ca_file(given, which);
  credentials loaded;
  for (auto& group : parts_->groups) {
    group.update_stamps();
    group.read(loaded, group.report);
    log_skipped(group.report);
  }
  parts_->current = build(given, which, loaded);
}

tls_context::~tls_context() = default;

bool tls_context::wants_clients_at_home() const {
  const auto& options = parts_->options;
  return options.client_certificates && !options.ca.empty() && options.clients_at_home;
}

session tls_context::accept(int descriptor) {
  return accept(new_socket_transport(descriptor));
}

session tls_context::accept(BIO* transport) {
  const auto loaded = parts_->refresh();
  return {new_connection(*loaded->server, transport), loaded->policy};
}

session tls_context::connect(int descriptor, const std::string& host) {
  const auto loaded = parts_->refresh();
  return {new_connection(*loaded->client, new_socket_transport(descriptor)), loaded->policy,
          parts_->options.server_name.empty() ? host : parts_->options.server_name};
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
    if (const auto text = expiry_warning(each, now); !text.empty())
      log::warn(text, {{"port", name_of(parts_->which)},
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
