#include "apps/troupe/preflight.hpp"

#include "actors/auth/jwt.hpp"
#include "actors/net/port/host_and_port.hpp"
#include "actors/net/port/url_parts.hpp"
#include "actors/net/tls/certificate_files.hpp"
#include "actors/net/tls/go_profile.hpp"
#include "actors/net/tls/host_names.hpp"
#include "actors/net/tls/tls_context.hpp"
#include "actors/node/config/config_check.hpp"
#include "actors/node/data/directory_inspection.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/joining/force_check.hpp"
#include "actors/node/joining/peer_url_matcher.hpp"
#include "actors/node/witness/witness_target.hpp"
#include "actors/runtime/log/log_sink.hpp"
#include "actors/runtime/monotonic_clock.hpp"
#include "apps/console/embedded_files.hpp"
#include "storage/fs/posix_file_system.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fmt/format.h>
#include <functional>
#include <string>
#include <system_error>
#include <systemd/sd-daemon.h>
#include <unistd.h>
#include <vector>

namespace troupe {

namespace {

namespace fs = std::filesystem;

struct findings {
  std::vector<std::string> errors;
  std::vector<std::string> warnings = {};
  /// etcd's data is expected before a switch, so it is not an error.
  std::vector<std::string> migrations = {};

  void add(const std::vector<std::string>& more_errors,
           const std::vector<std::string>& more_warnings) {
    errors.insert(errors.end(), more_errors.begin(), more_errors.end());
    warnings.insert(warnings.end(), more_warnings.begin(), more_warnings.end());
  }

  /// Records an exception of `step` as an error that starts with `prefix`.
  void attempt(const std::string& prefix, const std::function<void()>& step) try {
    step();
  } catch (const std::exception& error) {
    errors.push_back(prefix + error.what());
  }
};

void require_access(const fs::path& path, int mode) {
  if (const int error = access(path.c_str(), mode) == 0 ? 0 : errno; error != 0)
    throw std::system_error{error, std::generic_category(), path.string()};
}

/// Checks that this user may write a file, or create it with its parents.
void require_writable_file(const fs::path& path) {
  auto existing = fs::absolute(path);
  bool is_directory = false;
  for (; !fs::exists(existing); is_directory = true)
    existing = existing.parent_path();
  if (fs::is_directory(existing) != is_directory)
    throw std::system_error{is_directory ? ENOTDIR : EISDIR, std::generic_category(),
                            existing.string()};
  require_access(existing, W_OK);
}

void check_log_output(const std::string& name) {
  if (name == "systemd/journal") {
    if (sd_booted() <= 0)
      throw std::runtime_error{"systemd/journal: this system does not run systemd"};
  } else if (name != "default" && name != "stderr" && name != "stdout") {
    require_writable_file(name);
  }
}

bool overlap(const listen_address& a, const listen_address& b) {
  if (!a.unix_path.empty() || !b.unix_path.empty())
    return a.unix_path == b.unix_path;
  return a.port != 0 && a.port == b.port
         && (a.host == b.host || is_wildcard(a.host) || is_wildcard(b.host));
}

void check_listeners(const node_config& node, findings& found) {
  std::vector<listen_address> earlier;
  for (const auto& group : {node.listen_client, node.listen_client_http, node.listen_metrics,
                            node.listen_peer, node.listen_subscription}) {
    for (const auto& one : group)
      if (std::ranges::any_of(earlier, [&](const auto& other) { return overlap(one, other); }))
        found.errors.push_back(
          "two --listen-*-urls flags share the address "
          + (one.unix_path.empty() ? to_string(host_and_port{one.host, one.port}) : one.unix_path));
    earlier.insert(earlier.end(), group.begin(), group.end());
  }
}

void check_first_start(const options::server_options& wanted, findings& found) {
  const auto& node = wanted.node;
  if (const auto& service = wanted.discovery.service)
    for (const auto& file : {service->tls.ca, service->tls.certificate, service->tls.key})
      if (!file.empty())
        found.attempt("discovery: ", [&] { require_access(file, R_OK); });
  if (!node.join_existing)
    found.attempt("", [&] {
      verify_advertised_urls(listed_peer_urls(node), node.advertise_peer_urls, peer::look_up,
                             std::chrono::seconds{5});
    });
}

void check_data(const options::server_options& wanted, findings& found) {
  const auto& node = wanted.node;
  auto report = inspect_data_directory(node);
  if (!report.migration.empty()) {
    found.migrations.push_back(report.migration);
    std::erase_if(report.problems,
                  [](const auto& text) { return text.ends_with(etcd_migration_advice); });
  } else if (!report.has_member) {
    check_first_start(wanted, found);
  } else if (node.force_new_cluster && found.errors.empty() && report.problems.empty()) {
    found.attempt("", [&] {
      storage::posix_file_system files;
      check_force(node, files,
                  node.peer_tls ? std::make_shared<tls::tls_context>(*node.peer_tls) : nullptr,
                  std::make_shared<monotonic_clock>());
    });
  }
  found.add(report.problems, report.warnings);
}

/// Warns if those who connect to the advertised `urls` would refuse the certificate.
void check_certificate(const tls::tls_options& files, const std::vector<std::string>& urls,
                       findings& found) {
  tls::load_report unused;
  const auto leaf = tls::read_key_pair(files.certificate, files.key, unused).chain.front();
  const auto warn = [&](const std::string& problem) {
    found.warnings.push_back(fmt::format("reissue {}: {}", files.certificate.string(), problem));
  };
  if (!tls::has_supported_key(*leaf, false))
    warn("its key is not RSA, ECDSA on a NIST curve, or Ed25519");
  for (const auto& text : urls)
    if (const auto url = split_url(text, scheme_case::any); url && url->tls && !url->is_unix)
      if (const auto where = split_host_port(url->authority());
          where && !tls::is_valid_for(*leaf, std::string{where->host}))
        warn("no subject alternative name matches " + text + " (an address needs an IP: name)");
}

findings examine(const options::server_options& wanted) {
  findings found{wanted.problems};
  for (const auto& notice : wanted.notices) {
    if (notice.at < log::level::warn)
      continue;
    auto& text = found.warnings.emplace_back(notice.message);
    for (const auto& field : notice.with)
      text += fmt::format("; {}: {}", field.name, log::to_text(field.content));
  }
  auto node = wanted.node;
  const auto console_files = console::embedded_files();
  node.console_files.assign(console_files.begin(), console_files.end());
  if (wanted.problems.empty())
    found.attempt("", [&] { check_config(node); });
  check_listeners(node, found);
  for (const auto port : {tls::port::client, tls::port::peer}) {
    if (const auto& files = port == tls::port::client ? node.client_tls : node.peer_tls) {
      const auto result = tls::check(*files, port);
      found.add(result.errors, result.warnings);
      const auto& urls =
        port == tls::port::client ? node.advertise_client_urls : node.advertise_peer_urls;
      if (result.errors.empty() && !files->self_signed)
        found.attempt("", [&] { check_certificate(*files, urls, found); });
    }
  }
  found.attempt("--auth-token: ", [&] { auth::make_jwt_codec(node.auth_token); });
  found.attempt("", [&] { load_witness_target(node.witness); });
  for (const auto& output : wanted.log.outputs)
    found.attempt("--log-outputs: ", [&] { check_log_output(output); });
  if (!node.data_dir.empty())
    found.attempt("--data-dir: ", [&] { check_data(wanted, found); });
  return found;
}

/// Prints one line for each text, with its control characters escaped.
void print_findings(std::string_view label, const std::vector<std::string>& texts) {
  for (const auto& text : texts) {
    std::string line;
    for (const char c : text)
      line += static_cast<unsigned char>(c) < ' ' ? fmt::format("\\x{:02x}", c) : std::string{c};
    fmt::print("{}: {}\n", label, line);
  }
}

} // namespace

int run_preflight(const options::server_options& wanted) {
  const auto found = examine(wanted);
  print_findings("error", found.errors);
  print_findings("warning", found.warnings);
  print_findings("migrate", found.migrations);
  fmt::print("errors: {}, warnings: {}\n", found.errors.size(), found.warnings.size());
  return found.errors.empty() ? 0 : 1;
}

} // namespace troupe
