#include "actors/runtime/tls/certificate_files.hpp"

#include "actors/runtime/tls/pem.hpp"
#include "actors/runtime/tls/tls_error.hpp"

#include <ctime>
#include <openssl/err.h>

namespace troupe::tls {

namespace {

openssl_ptr<BIO> open_file(const std::filesystem::path& file, const std::string& failure) {
  ERR_clear_error();
  auto result = owned(BIO_new_file(file.c_str(), "rb"));
  if (!result)
    throw_error(failure);
  return result;
}

/// Reads all PEM blocks of one type and skips the others.
template <class T>
std::vector<std::shared_ptr<T>> read_blocks(const std::filesystem::path& file, pem_reader<T> read,
                                            const std::string& failure) {
  auto result = read_all_pem(open_file(file, failure), read);
  // This error marks the end of the file. Any other is a damaged block.
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
    throw_error(failure);
  ERR_clear_error();
  return result;
}

certificate_list read_certificates(const std::filesystem::path& file, const std::string& failure) {
  auto result = read_blocks(file, PEM_read_bio_X509_AUX, failure);
  if (result.empty())
    throw tls_error{failure + ": it contains no PEM certificate"};
  return result;
}

} // namespace

key_pair read_key_pair(const std::filesystem::path& certificate, const std::filesystem::path& key) {
  key_pair result;
  result.chain =
    read_certificates(certificate, "failed to load TLS certificate file " + certificate.string());
  const auto failure = "failed to load TLS key file " + key.string();
  bool encrypted = false;
  result.key = read_pem(open_file(key, failure), PEM_read_bio_PrivateKey, &encrypted);
  const bool matches =
    result.key && X509_check_private_key(result.chain.front().get(), result.key.get()) == 1;
  ERR_clear_error();
  if (!result.key)
    throw tls_error{failure
                    + (encrypted ? ": the key is encrypted; remove its passphrase"
                                 : ": it contains no valid PEM private key")};
  if (!matches)
    throw tls_error{failure + ": key mismatch with the certificate in " + certificate.string()};
  return result;
}

bool use_key_pair(SSL_CTX& context, const key_pair& own) {
  bool usable = SSL_CTX_use_certificate(&context, own.chain.front().get()) == 1
                && SSL_CTX_use_PrivateKey(&context, own.key.get()) == 1;
  for (std::size_t i = 1; usable && i < own.chain.size(); ++i)
    usable = SSL_CTX_add1_chain_cert(&context, own.chain[i].get()) == 1;
  return usable;
}

certificate_list read_ca_bundle(const std::filesystem::path& file) {
  return read_certificates(file, "failed to load TLS CA file " + file.string());
}

revocation_lists read_revocation_lists(const std::filesystem::path& file) {
  const auto failure = "failed to load TLS certificate revocation list " + file.string();
  auto result = read_blocks(file, PEM_read_bio_X509_CRL, failure);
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

std::string common_name_of(const X509& certificate) {
  const auto* subject = X509_get_subject_name(&certificate);
  int last = -1;
  for (int next = 0; (next = X509_NAME_get_index_by_NID(subject, NID_commonName, last)) >= 0;)
    last = next;
  if (last < 0)
    return {};
  unsigned char* bytes = nullptr;
  const auto size =
    ASN1_STRING_to_UTF8(&bytes, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0)
    return {};
  std::string result{reinterpret_cast<char*>(bytes), static_cast<std::size_t>(size)};
  OPENSSL_free(bytes);
  return result;
}

std::string subject_of(const X509& certificate) {
  const auto text = owned(BIO_new(BIO_s_mem()));
  if (!text
      || X509_NAME_print_ex(text.get(), X509_get_subject_name(&certificate), 0, XN_FLAG_RFC2253)
           <= 0)
    return {};
  return std::string{contents_of(*text)};
}

std::int64_t expiry_of(const X509& certificate) {
  std::tm end{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(&certificate), &end) == 1 ? timegm(&end) : 0;
}

} // namespace troupe::tls
