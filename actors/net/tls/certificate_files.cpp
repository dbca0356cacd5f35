#include "actors/net/tls/certificate_files.hpp"

#include "actors/net/tls/pem.hpp"
#include "actors/net/tls/tls_error.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <cstdlib>
#include <openssl/err.h>
#include <set>
#include <sstream>
#include <unistd.h>

namespace troupe::tls {

namespace {

openssl_ptr<BIO> open_file(const std::filesystem::path& file, const std::string& failure) {
  ERR_clear_error();
  auto result = owned(BIO_new_file(file.c_str(), "rbe"));
  if (!result)
    throw_error(failure);
  return result;
}

/// Real CA bundles have a few hundred KiB.
constexpr std::size_t max_pem_mib = 64;

void note_skipped(warnings* skipped, int line, const std::string& problem) {
  if (skipped != nullptr)
    skipped->push_back("skipped the PEM block at line " + std::to_string(line) + ": " + problem);
}

pem_file split_and_note(std::string_view pem, warnings* skipped) {
  auto result = split_pem(pem);
  for (const int line : result.damaged_lines)
    note_skipped(skipped, line, "it is damaged or incomplete");
  return result;
}

[[noreturn]] void fail_without(const std::string& wanted, std::string_view pem,
                               const pem_file& file) {
  if (is_wide_or_binary(pem) && file.blocks.empty())
    throw tls_error{
      "no " + wanted
      + " found: the file is UTF-16 or binary, such as DER; it must be PEM text in UTF-8"};
  const auto& damaged = file.damaged_lines;
  throw tls_error{"no " + wanted + " found"
                  + (damaged.empty() ? ""
                                     : "; the block at line " + std::to_string(damaged.front())
                                         + " is damaged or incomplete")
                  + " (BEGIN and END lines must not be indented, or have no-break spaces)"};
}

bool is_labeled_certificate(const pem_block& block) {
  return block.label == PEM_STRING_X509 || block.label == PEM_STRING_X509_OLD
         || block.label == PEM_STRING_X509_TRUSTED;
}

struct certificate_parser {
  bool takes_any_label = false;
  /// An invalid certificate is an error even after valid ones.
  bool strict = false;

  certificate_list operator()(std::string_view pem, warnings* skipped) const {
    const auto file = split_and_note(pem, skipped);
    certificate_list result;
    for (const auto& block : file.blocks) {
      const bool labeled = is_labeled_certificate(block);
      if (!labeled && !takes_any_label)
        continue;
      if (auto certificate = block.parse(d2i_X509_AUX)) {
        result.push_back(std::move(certificate));
        continue;
      }
      ERR_clear_error();
      if (labeled && strict)
        throw tls_error{"the certificate at line " + std::to_string(block.line) + " is malformed"};
      note_skipped(skipped, block.line,
                   labeled ? "it is malformed; the rest of the file is ignored"
                           : "it is not a certificate");
      if (labeled)
        break;
    }
    if (result.empty())
      fail_without("PEM certificate", pem, file);
    return result;
  }
};

/// Applies `parse` to a file, and adds the file's name to errors and warnings.
template <class Parser>
auto parse_file(const std::string& kind, const std::filesystem::path& file, Parser parse,
                load_report& report) {
  const auto name = "TLS " + kind + " file " + file.string();
  try {
    const auto text = read_small_file(file, max_pem_mib);
    warnings skipped;
    auto result = parse(text, &skipped);
    for (const auto& each : skipped)
      report.skipped.push_back(name + ": " + each);
    if (auto tail = split_pem(text).unfinished; !tail.empty())
      report.unfinished[file] = std::move(tail);
    return result;
  } catch (const std::runtime_error& error) {
    throw tls_error{"failed to load " + name + ": " + error.what()};
  }
}

std::vector<std::filesystem::path> system_ca_files() {
  const auto variable = [](const char* name, const char* fallback) {
    const char* value = std::getenv(name);
    return value != nullptr && *value != '\0' ? value : fallback;
  };
  std::vector<std::filesystem::path> result;
  for (const char* bundle :
       {X509_get_default_cert_file(), "/etc/ssl/certs/ca-certificates.crt",
        "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/pki/tls/cacert.pem",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem"})
    if (const char* file = variable("SSL_CERT_FILE", bundle);
        result.empty() && access(file, R_OK) == 0)
      result.emplace_back(file);
  std::error_code ignored;
  std::string defaults = "/etc/ssl/certs:/etc/pki/tls/certs";
  if (!std::filesystem::equivalent(X509_get_default_cert_dir(), "/etc/ssl/certs", ignored))
    defaults.append(":").append(X509_get_default_cert_dir());
  std::istringstream directories{variable("SSL_CERT_DIR", defaults.c_str())};
  for (std::string directory; std::getline(directories, directory, ':');)
    for (std::filesystem::directory_iterator at{directory, ignored}; at != end(at);
         at.increment(ignored))
      if (at->is_regular_file(ignored))
        result.push_back(at->path());
  return result;
}

} // namespace

bool key_pair::matches() const {
  const bool result = X509_check_private_key(chain.front().get(), key.get()) == 1;
  ERR_clear_error();
  return result;
}

certificate_list parse_chain(std::string_view pem, warnings* skipped) {
  return certificate_parser{}(pem, skipped);
}

certificate_list parse_ca_bundle(std::string_view pem, warnings* skipped) {
  return certificate_parser{.takes_any_label = true}(pem, skipped);
}

std::shared_ptr<EVP_PKEY> parse_private_key(std::string_view pem, warnings* skipped) {
  const auto file = split_and_note(pem, skipped);
  bool encrypted = false;
  if (auto result = find_private_key(pem, &encrypted))
    return result;
  if (encrypted)
    throw tls_error{
      "no unencrypted PEM private key found: the key is encrypted; remove its passphrase"};
  fail_without("unencrypted PEM private key", pem, file);
}

key_pair read_key_pair(const std::filesystem::path& certificate, const std::filesystem::path& key,
                       load_report& report) {
  key_pair result;
  result.chain = parse_file("certificate", certificate, certificate_parser{.strict = true}, report);
  result.key = parse_file("key", key, parse_private_key, report);
  if (!result.matches())
    throw tls_error{"failed to load TLS key file " + key.string()
                    + ": key mismatch with the certificate in " + certificate.string()};
  return result;
}

certificate_list read_ca_bundle(const std::filesystem::path& file, load_report& report) {
  return parse_file("CA", file, certificate_parser{.takes_any_label = true, .strict = true},
                    report);
}

certificate_list read_system_cas() {
  // Most CAs are in several files, and parsing is the slow part.
  std::set<std::string> seen;
  certificate_list result;
  for (const auto& file : system_ca_files()) {
    pem_file content;
    try {
      content = split_pem(read_small_file(file, max_pem_mib));
    } catch (const std::runtime_error&) {
      continue;
    }
    for (const auto& block : content.blocks)
      if (block.label == PEM_STRING_X509 && seen.insert(block.bytes).second)
        if (auto certificate = block.parse(d2i_X509))
          result.push_back(std::move(certificate));
  }
  ERR_clear_error();
  return result;
}

revocation_lists read_revocation_lists(const std::filesystem::path& file) {
  const auto failure = "failed to load TLS certificate revocation list " + file.string();
  auto result = read_all_pem(open_file(file, failure), PEM_read_bio_X509_CRL);
  // This error marks the end of the file. To skip a damaged list would admit revoked certificates.
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
    throw_error(failure);
  if (result.empty())
    if (auto* list = d2i_X509_CRL_bio(open_file(file, failure).get(), nullptr))
      result.push_back(owned(list));
  ERR_clear_error();
  if (result.empty())
    throw tls_error{failure + ": it contains no valid DER or PEM CRL"};
  // A lookup sorts an unsorted list, which must not happen while other threads search it.
  for (const auto& list : result)
    sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(list.get()));
  return result;
}

bool use_key_pair(SSL_CTX& context, const key_pair& own) {
  bool usable = SSL_CTX_use_certificate(&context, own.chain.front().get()) == 1
                && SSL_CTX_use_PrivateKey(&context, own.key.get()) == 1;
  for (std::size_t i = 1; usable && i < own.chain.size(); ++i)
    usable = SSL_CTX_add1_chain_cert(&context, own.chain[i].get()) == 1;
  return usable;
}

} // namespace troupe::tls
