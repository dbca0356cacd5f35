#include "apps/troupectl/encryption/age_primitives.hpp"

#include "actors/net/tls/openssl_ptr.hpp"
#include "apps/troupectl/command_line/exit.hpp"

#include <array>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

namespace troupe::ctl::age {

namespace {

template <class T>
using openssl_context = std::unique_ptr<T, void (*)(T*)>;

void require(bool succeeded, const char* algorithm) {
  if (!succeeded)
    throw command_failed(exit_error, std::string{"OpenSSL failed to run "} + algorithm
                                       + ", which age encryption needs; is it in FIPS mode?");
}

const unsigned char* input(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

unsigned char* output(std::string& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}

OSSL_PARAM parameter(const char* name, std::string_view bytes) {
  return OSSL_PARAM_construct_octet_string(name, const_cast<char*>(bytes.data()), bytes.size());
}

/// Given both halves, OpenSSL skips the multiplication that derives the public one.
tls::openssl_ptr<EVP_PKEY> key_pair(std::string_view private_key, std::string_view public_key) {
  const openssl_context<EVP_PKEY_CTX> context{EVP_PKEY_CTX_new_id(EVP_PKEY_X25519, nullptr),
                                              EVP_PKEY_CTX_free};
  std::array parameters{parameter(OSSL_PKEY_PARAM_PRIV_KEY, private_key),
                        parameter(OSSL_PKEY_PARAM_PUB_KEY, public_key), OSSL_PARAM_construct_end()};
  EVP_PKEY* pair = nullptr;
  require(context && EVP_PKEY_fromdata_init(context.get()) == 1
            && EVP_PKEY_fromdata(context.get(), &pair, EVP_PKEY_KEYPAIR, parameters.data()) == 1,
          "X25519");
  return tls::owned(pair);
}

/// Writes `from` to the start of `to`, and returns the context for handling the tag.
openssl_context<EVP_CIPHER_CTX> run_cipher(bool encrypt, std::string_view key,
                                           std::string_view nonce, std::string_view from,
                                           std::string& to) {
  openssl_context<EVP_CIPHER_CTX> cipher{EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
  int size = static_cast<int>(from.size());
  require(
    cipher
      && EVP_CipherInit(cipher.get(), EVP_chacha20_poly1305(), input(key), input(nonce),
                        encrypt ? 1 : 0)
           == 1
      && (size == 0 || EVP_CipherUpdate(cipher.get(), output(to), &size, input(from), size) == 1),
    "ChaCha20-Poly1305");
  return cipher;
}

} // namespace

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  require(RAND_priv_bytes(output(bytes), static_cast<int>(count)) == 1, "its random generator");
  return bytes;
}

std::string x25519_public_key(std::string_view private_key) {
  const auto pair = tls::owned(
    EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, input(private_key), private_key.size()));
  std::string key(key_bytes, '\0');
  auto size = key.size();
  require(pair && EVP_PKEY_get_raw_public_key(pair.get(), output(key), &size) == 1, "X25519");
  return key;
}

std::optional<std::string> x25519(std::string_view private_key, std::string_view public_key,
                                  std::string_view peer_key) {
  const auto own = key_pair(private_key, public_key);
  const auto peer = tls::owned(
    EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, input(peer_key), peer_key.size()));
  const openssl_context<EVP_PKEY_CTX> context{EVP_PKEY_CTX_new(own.get(), nullptr),
                                              EVP_PKEY_CTX_free};
  require(peer && context && EVP_PKEY_derive_init(context.get()) == 1
            && EVP_PKEY_derive_set_peer_ex(context.get(), peer.get(), 0) == 1,
          "X25519");
  std::string secret(key_bytes, '\0');
  auto size = secret.size();
  if (EVP_PKEY_derive(context.get(), output(secret), &size) == 1)
    return secret;
  ERR_clear_error();
  return std::nullopt;
}

std::string hkdf(std::string_view key, std::string_view salt, std::string_view info) {
  const openssl_context<EVP_KDF> algorithm{EVP_KDF_fetch(nullptr, "HKDF", nullptr), EVP_KDF_free};
  const openssl_context<EVP_KDF_CTX> context{EVP_KDF_CTX_new(algorithm.get()), EVP_KDF_CTX_free};
  std::string digest = "SHA256";
  const std::array parameters{
    OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest.data(), 0),
    parameter(OSSL_KDF_PARAM_KEY, key), parameter(OSSL_KDF_PARAM_SALT, salt),
    parameter(OSSL_KDF_PARAM_INFO, info), OSSL_PARAM_construct_end()};
  std::string derived(key_bytes, '\0');
  require(context
            && EVP_KDF_derive(context.get(), output(derived), derived.size(), parameters.data())
                 == 1,
          "HKDF");
  return derived;
}

std::string hmac(std::string_view key, std::string_view message) {
  std::string mac(SHA256_DIGEST_LENGTH, '\0');
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), input(message), message.size(),
           output(mac), nullptr)
      == nullptr)
    throw command_failed(exit_error, "OpenSSL failed to run HMAC-SHA256; is it in FIPS mode?");
  return mac;
}

std::string seal(std::string_view key, std::string_view nonce, std::string_view plaintext) {
  std::string sealed(plaintext.size() + tag_bytes, '\0');
  const auto cipher = run_cipher(true, key, nonce, plaintext, sealed);
  auto* tag = output(sealed) + plaintext.size();
  int size = 0;
  require(EVP_CipherFinal_ex(cipher.get(), tag, &size) == 1
            && EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_AEAD_GET_TAG, tag_bytes, tag) == 1,
          "ChaCha20-Poly1305");
  return sealed;
}

std::optional<std::string> unseal(std::string_view key, std::string_view nonce,
                                  std::string_view sealed) {
  if (sealed.size() < tag_bytes)
    return std::nullopt;
  std::string plaintext(sealed.size() - tag_bytes, '\0');
  const auto cipher = run_cipher(false, key, nonce, sealed.substr(0, plaintext.size()), plaintext);
  std::string tag{sealed.substr(plaintext.size())};
  int size = 0;
  if (EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_AEAD_SET_TAG, tag_bytes, tag.data()) == 1
      && EVP_CipherFinal_ex(cipher.get(), output(tag), &size) == 1)
    return plaintext;
  ERR_clear_error();
  return std::nullopt;
}

} // namespace troupe::ctl::age
