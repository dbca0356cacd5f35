#include "actors/runtime/tls/certificate_files.hpp"

#include "actors/runtime/tls/tls_error.hpp"

#include <ctime>
#include <openssl/err.h>
#include <openssl/pem.h>

namespace troupe::tls {

namespace {

using bio_ptr = std::unique_ptr<BIO, decltype(&BIO_free)>;

bio_ptr open_file(const std::filesystem::path& file, const std::string& failure) {
  ERR_clear_error();
  bio_ptr result{BIO_new_file(file.c_str(), "rb"), BIO_free};
  if (!result)
    throw_error(failure);
  return result;
}

/// Keeps OpenSSL from prompting on the terminal, and records in `asked` that it would have.
int refuse_passphrase(char*, int, int, void* asked) {
  if (asked != nullptr)
    *static_cast<bool*>(asked) = true;
  return -1;
}

/// Reads all PEM blocks of one type and skips the others.
template <class T>
std::vector<std::shared_ptr<T>> read_blocks(BIO& from,
                                            T* (*read)(BIO*, T**, pem_password_cb*, void*),
                                            void (*release)(T*), const std::string& failure) {
  std::vector<std::shared_ptr<T>> result;
  while (auto* next = read(&from, nullptr, refuse_passphrase, nullptr))
    result.emplace_back(next, release);
  // This error marks the end of the file. Any other is a damaged block.
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
    throw_error(failure);
  ERR_clear_error();
  return result;
}

certificate_list read_certificates(const std::filesystem::path& file, const std::string& failure) {
  auto result = read_blocks(*open_file(file, failure), PEM_read_bio_X509_AUX, X509_free, failure);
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
  result.key = {
    PEM_read_bio_PrivateKey(open_file(key, failure).get(), nullptr, refuse_passphrase, &encrypted),
    EVP_PKEY_free};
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

certificate_list read_ca_bundle(const std::filesystem::path& file) {
  return read_certificates(file, "failed to load TLS CA file " + file.string());
}

revocation_lists read_revocation_lists(const std::filesystem::path& file) {
  const auto failure = "failed to load TLS certificate revocation list " + file.string();
  auto result =
    read_blocks(*open_file(file, failure), PEM_read_bio_X509_CRL, X509_CRL_free, failure);
  if (result.empty())
    if (auto* list = d2i_X509_CRL_bio(open_file(file, failure).get(), nullptr))
      result.emplace_back(list, X509_CRL_free);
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
  const bio_ptr text{BIO_new(BIO_s_mem()), BIO_free};
  if (!text
      || X509_NAME_print_ex(text.get(), X509_get_subject_name(&certificate), 0, XN_FLAG_RFC2253)
           <= 0)
    return {};
  char* bytes = nullptr;
  const auto size = BIO_get_mem_data(text.get(), &bytes);
  return {bytes, static_cast<std::size_t>(size)};
}

std::int64_t expiry_of(const X509& certificate) {
  std::tm end{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(&certificate), &end) == 1 ? timegm(&end) : 0;
}

} // namespace troupe::tls
