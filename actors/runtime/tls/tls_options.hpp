#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace troupe::tls {

enum class version : std::uint8_t { tls1_2, tls1_3 };

/// A certificate that the node creates for itself (`--auto-tls`, `--peer-auto-tls`).
struct self_signed_options {
  /// Host names and IP addresses for the subject alternative names.
  std::vector<std::string> hosts;
  std::uint32_t validity_years = 1;
};

/// Where one port's certificates are, and whom they let in.
struct tls_options {
  /// PEM: the own certificate first, then those between it and the CA.
  std::filesystem::path certificate;
  /// PEM, without a passphrase.
  std::filesystem::path key;
  /// PEM: the trusted CAs. If it is empty, clients are not verified, and the system's CAs verify
  /// the peers that this member connects to.
  std::filesystem::path ca;
  /// Certificate revocation lists, DER or PEM; empty: none. An expired list still applies, so that
  /// a missed renewal does not take the cluster down.
  std::filesystem::path crl;
  /// Who connects must show a certificate of the CA.
  bool client_certificates = true;
  /// ... that is for the address they come from (net/origin_check.hpp).
  bool clients_at_home = true;
  /// If not empty, the subject's common name of whoever is at the other end is one of these.
  std::vector<std::string> allowed_common_names;
  /// If not empty, names or IP addresses for one of which the certificate at the other end must be
  /// valid.
  std::vector<std::string> allowed_hosts;

  /// Presented instead of `certificate` and `key` on connections that this member opens.
  std::filesystem::path client_certificate = {};
  std::filesystem::path client_key = {};
  /// IANA names of the TLS 1.2 cipher suites to allow; empty: the defaults.
  std::vector<std::string> cipher_suites = {};
  version min_version = version::tls1_2;
  version max_version = version::tls1_3;
  /// If set, the node creates `certificate` and `key` in its data directory unless they exist, and
  /// does not verify the servers that it connects to.
  std::optional<self_signed_options> self_signed = {};
  /// If not empty, the servers that this member connects to need a certificate for this name,
  /// instead of one for the host in their URL.
  std::string server_name = {};
};

} // namespace troupe::tls
