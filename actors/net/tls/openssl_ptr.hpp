#pragma once

#include <memory>
#include <openssl/ec.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <tuple>

namespace troupe::tls {

/// Frees an OpenSSL object. To support another type, add its function to the list.
struct openssl_deleter {
  template <class T>
  void operator()(T* object) const {
    constexpr auto functions = std::make_tuple(
      ASN1_STRING_free, BIO_free_all, BN_free, ECDSA_SIG_free, EVP_MD_CTX_free, EVP_PKEY_free,
      EXTENDED_KEY_USAGE_free, GENERAL_NAMES_free, NAME_CONSTRAINTS_free, SSL_CTX_free, SSL_free,
      X509_CRL_free, X509_EXTENSION_free, X509_STORE_CTX_free, X509_STORE_free, X509_free);
    constexpr auto release = std::get<void (*)(T*)>(functions);
    release(object);
  }

  void operator()(STACK_OF(X509) * certificates) const {
    sk_X509_pop_free(certificates, X509_free);
  }
};

/// Owns an OpenSSL object. Converts to a `std::shared_ptr`.
template <class T>
using openssl_ptr = std::unique_ptr<T, openssl_deleter>;

/// Takes ownership of `object`, which may be null.
template <class T>
openssl_ptr<T> owned(T* object) {
  return openssl_ptr<T>{object};
}

} // namespace troupe::tls
