#include "actors/node/config/self_signed.hpp"

#include "actors/net/tls/pem.hpp"
#include "actors/net/tls/tls_error.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/fs/whole_file.hpp"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <span>
#include <string>

namespace troupe {

namespace {

constexpr const char* certificate_file = "cert.pem";
constexpr const char* key_file = "key.pem";

void require(bool succeeded) {
  if (!succeeded)
    tls::throw_error("failed to create a self-signed certificate");
}

template <class T>
tls::openssl_ptr<T> own(T* created) {
  require(created != nullptr);
  return tls::owned(created);
}

void add_extension(X509& certificate, int id, const char* value) {
  const auto extension = own(X509V3_EXT_nconf_nid(nullptr, nullptr, id, value));
  require(X509_add_ext(&certificate, extension.get(), -1) == 1);
}

void add_alternative_names(X509& certificate, const std::vector<std::string>& hosts) {
  if (hosts.empty())
    return;
  const auto names = own(GENERAL_NAMES_new());
  for (const auto& host : hosts) {
    auto* name = a2i_GENERAL_NAME(nullptr, nullptr, nullptr, GEN_IPADD, host.c_str(), 0);
    if (name == nullptr) {
      ERR_clear_error();
      name = a2i_GENERAL_NAME(nullptr, nullptr, nullptr, GEN_DNS, host.c_str(), 0);
    }
    require(name != nullptr && sk_GENERAL_NAME_push(names.get(), name) > 0);
  }
  require(X509_add1_ext_i2d(&certificate, NID_subject_alt_name, names.get(), 0, 0) == 1);
}

void sign_itself(X509& certificate, EVP_PKEY& key, const tls::self_signed_options& wanted) {
  const auto serial = own(BN_new());
  auto* subject = X509_get_subject_name(&certificate);
  const auto* organization = reinterpret_cast<const unsigned char*>("etcd");
  const auto days = 365 * static_cast<int>(wanted.validity_years);
  require(X509_set_version(&certificate, X509_VERSION_3) == 1
          && BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1
          && BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(&certificate)) != nullptr
          && X509_NAME_add_entry_by_txt(subject, "O", MBSTRING_ASC, organization, -1, -1, 0) == 1
          && X509_set_issuer_name(&certificate, subject) == 1
          && X509_time_adj_ex(X509_getm_notBefore(&certificate), 0, 0, nullptr) != nullptr
          && X509_time_adj_ex(X509_getm_notAfter(&certificate), days, 0, nullptr) != nullptr
          && X509_set_pubkey(&certificate, &key) == 1);
  add_extension(certificate, NID_basic_constraints, "critical,CA:TRUE");
  add_extension(certificate, NID_key_usage, "critical,digitalSignature,keyCertSign,cRLSign");
  add_extension(certificate, NID_ext_key_usage, "serverAuth");
  add_alternative_names(certificate, wanted.hosts);
  require(X509_sign(&certificate, &key, EVP_sha512()) > 0);
}

void write_pem(storage::file_system& files, const std::string& directory, const char* name,
               BIO& pem) {
  storage::write_whole_file(files, directory, name,
                            std::as_bytes(std::span{tls::contents_of(pem)}));
}

void create_pair(storage::file_system& files, const std::string& directory,
                 const tls::self_signed_options& wanted) {
  const auto key = own(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-521"));
  const auto certificate = own(X509_new());
  sign_itself(*certificate, *key, wanted);
  const auto key_pem = own(BIO_new(BIO_s_secmem()));
  const auto certificate_pem = own(BIO_new(BIO_s_mem()));
  require(PEM_write_bio_PrivateKey(key_pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr)
            == 1
          && PEM_write_bio_X509(certificate_pem.get(), certificate.get()) == 1);
  // The certificate goes first and comes last, so it never stands beside another one's key.
  if (storage::holds_name(files, directory, certificate_file)) {
    files.remove(directory + "/" + certificate_file);
    files.sync_directory(directory);
  }
  write_pem(files, directory, key_file, *key_pem);
  write_pem(files, directory, certificate_file, *certificate_pem);
}

} // namespace

void use_self_signed_certificate(storage::file_system& files,
                                 const std::filesystem::path& directory,
                                 tls::tls_options& options) {
  options.certificate = directory / certificate_file;
  options.key = directory / key_file;
  if (storage::holds_name(files, directory.string(), certificate_file)
      && storage::holds_name(files, directory.string(), key_file))
    return;
  create_pair(files, directory.string(), *options.self_signed);
  log::warn(
    "automatically generate certificates",
    {{"path", options.certificate}, {"validity-years", options.self_signed->validity_years}});
}

} // namespace troupe
