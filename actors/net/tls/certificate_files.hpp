#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <openssl/x509.h>
#include <string>
#include <string_view>
#include <vector>

/// Reads certificates, keys and CRLs. Damaged PEM blocks are skipped, except among CRLs. A function
/// that finds nothing usable throws a `tls_error`, which names the file if there is one.
namespace troupe::tls {

using certificate_list = std::vector<std::shared_ptr<X509>>;
using revocation_lists = std::vector<std::shared_ptr<X509_CRL>>;

/// One message for each PEM block that was skipped.
using warnings = std::vector<std::string>;

/// A certificate chain, leaf first, and the private key of the leaf.
struct key_pair {
  certificate_list chain;
  std::shared_ptr<EVP_PKEY> key;

  /// Whether the key belongs to the leaf. @pre neither is empty.
  bool matches() const;
};

/// Returns the blocks that are labeled as certificates, up to the first that holds none.
certificate_list parse_chain(std::string_view pem, warnings* skipped = nullptr);

/// Like `parse_chain`, but takes a certificate under any label, as etcd does.
certificate_list parse_ca_bundle(std::string_view pem, warnings* skipped = nullptr);

/// The key is PKCS #1, SEC 1 or PKCS #8, unencrypted.
std::shared_ptr<EVP_PKEY> parse_private_key(std::string_view pem, warnings* skipped = nullptr);

/// The defects of files that could be read.
struct load_report {
  warnings skipped;
  /// `pem_file::unfinished` of each file that ends inside a block.
  std::map<std::filesystem::path, std::string> unfinished;
};

/// Reads two PEM files, which may be the same. An intact block with an invalid certificate throws.
key_pair read_key_pair(const std::filesystem::path& certificate, const std::filesystem::path& key,
                       load_report& report);

/// An intact block with an invalid certificate throws.
certificate_list read_ca_bundle(const std::filesystem::path& file, load_report& report);

/// Reads the CAs of the system from the same places as Go, including SSL_CERT_FILE and
/// SSL_CERT_DIR. Ignores files that cannot be read. Takes tens of milliseconds.
certificate_list read_system_cas();

/// Reads one DER CRL, or a PEM file with one or more.
revocation_lists read_revocation_lists(const std::filesystem::path& file);

/// Makes `context` present `own`. On failure, returns false and leaves OpenSSL's errors queued.
bool use_key_pair(SSL_CTX& context, const key_pair& own);

} // namespace troupe::tls
