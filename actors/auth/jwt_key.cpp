#include "actors/auth/jwt_key.hpp"

#include "actors/net/tls/pem.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <stdexcept>
#include <system_error>

namespace troupe::auth {

struct signing_method {
  enum class scheme : std::uint8_t { hmac, rsa, rsa_pss, ecdsa, eddsa };

  std::string_view name;
  scheme kind;
  /// OpenSSL's names. Ed25519 takes no digest.
  const char* key_type;
  const char* digest;
  /// For ECDSA: the curve, and the size of each of a signature's two integers.
  const char* curve = nullptr;
  int integer_bytes = 0;
};

namespace {

using scheme = signing_method::scheme;
using key_ptr = tls::openssl_ptr<EVP_PKEY>;
using tls::owned;

constexpr auto signing_methods = std::to_array<signing_method>({
  {"HS256", scheme::hmac, "HMAC", "SHA256"},
  {"HS384", scheme::hmac, "HMAC", "SHA384"},
  {"HS512", scheme::hmac, "HMAC", "SHA512"},
  {"RS256", scheme::rsa, "RSA", "SHA256"},
  {"RS384", scheme::rsa, "RSA", "SHA384"},
  {"RS512", scheme::rsa, "RSA", "SHA512"},
  {"PS256", scheme::rsa_pss, "RSA", "SHA256"},
  {"PS384", scheme::rsa_pss, "RSA", "SHA384"},
  {"PS512", scheme::rsa_pss, "RSA", "SHA512"},
  {"ES256", scheme::ecdsa, "EC", "SHA256", "P-256", 32},
  {"ES384", scheme::ecdsa, "EC", "SHA384", "P-384", 48},
  {"ES512", scheme::ecdsa, "EC", "SHA512", "P-521", 66},
  {"EdDSA", scheme::eddsa, "ED25519", nullptr},
});

/// Empties OpenSSL's error queue at the end of a scope.
struct error_queue_guard {
  ~error_queue_guard() {
    ERR_clear_error();
  }
};

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

unsigned char* writable_bytes_of(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

const signing_method& find_method(std::string_view name) {
  const auto* found = std::ranges::find(signing_methods, name, &signing_method::name);
  if (found != signing_methods.end())
    return *found;
  std::string problem = "sign-method must be one of";
  for (const auto& method : signing_methods)
    problem.append(" ").append(method.name);
  throw std::invalid_argument{problem + ", not \"" + std::string{name} + '"'};
}

std::string read_key_file(const std::string& path) try {
  auto content = read_small_file(path);
  if (content.empty())
    throw std::invalid_argument{"key file " + path + " is empty"};
  return content;
} catch (const std::runtime_error& error) {
  throw std::invalid_argument{"failed to read key file " + path + ": " + error.what()};
}

bool is_on_curve(const EVP_PKEY* key, const char* curve) {
  std::array<char, 64> name{};
  return EVP_PKEY_get_group_name(key, name.data(), name.size(), nullptr) == 1
         && OBJ_sn2nid(name.data()) == EC_curve_nist2nid(curve);
}

/// `key` is null if the file holds no key of the `expected` form.
key_ptr checked_key(key_ptr key, const signing_method& method, const std::filesystem::path& path,
                    const char* expected) {
  if (!key)
    throw std::invalid_argument{"key file " + path.string() + " contains no " + expected};
  if (EVP_PKEY_is_a(key.get(), method.key_type) != 1
      || (method.curve != nullptr && !is_on_curve(key.get(), method.curve)))
    throw std::invalid_argument{"key file " + path.string() + " does not suit sign-method "
                                + std::string{method.name} + ", which needs a key of type "
                                + (method.curve != nullptr ? method.curve : method.key_type)};
  return key;
}

key_ptr load_private_key(const signing_method& method, const std::filesystem::path& path) {
  const auto content = read_key_file(path);
  auto key = method.kind == scheme::hmac
               ? owned(EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, nullptr, bytes_of(content),
                                                    content.size()))
               : tls::find_private_key(content);
  return checked_key(std::move(key), method, path, "unencrypted PEM private key");
}

key_ptr load_public_key(const signing_method& method, const std::filesystem::path& path) {
  key_ptr key;
  for (const auto& block : tls::split_pem(read_key_file(path)).blocks) {
    if (const auto certificate = block.parse(d2i_X509)) {
      key = owned(X509_get_pubkey(certificate.get()));
      break;
    }
    if (!key)
      key = block.parse(d2i_PUBKEY);
    if (!key) // PKCS #1
      key = block.parse(+[](EVP_PKEY** to, const unsigned char** from, long size) {
        return d2i_PublicKey(EVP_PKEY_RSA, to, from, size);
      });
  }
  return checked_key(std::move(key), method, path, "PEM public key or certificate");
}

/// Starts to sign or to verify, depending on `init`. Returns null on failure.
auto start_digest(decltype(&EVP_DigestSignInit_ex) init, const signing_method& method,
                  EVP_PKEY* key, int pss_salt_length) {
  auto context = owned(EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;
  if (!context || init(context.get(), &options, method.digest, nullptr, nullptr, key, nullptr) != 1
      || (method.kind == scheme::rsa_pss
          && (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) <= 0
              || EVP_PKEY_CTX_set_rsa_pss_saltlen(options, pss_salt_length) <= 0)))
    context.reset();
  return context;
}

/// Converts OpenSSL's ECDSA signature to that of JWS: r and s, each padded to `integer_bytes`.
/// Returns an empty string on failure.
std::string ecdsa_from_der(std::string_view der, int integer_bytes) {
  const auto* next = bytes_of(der);
  const auto pair = owned(d2i_ECDSA_SIG(nullptr, &next, static_cast<long>(der.size())));
  std::string signature(2 * static_cast<std::size_t>(integer_bytes), '\0');
  auto* out = writable_bytes_of(signature);
  if (!pair || BN_bn2binpad(ECDSA_SIG_get0_r(pair.get()), out, integer_bytes) < 0
      || BN_bn2binpad(ECDSA_SIG_get0_s(pair.get()), out + integer_bytes, integer_bytes) < 0)
    return {};
  return signature;
}

/// The inverse of `ecdsa_from_der`.
std::string ecdsa_to_der(std::string_view signature, int integer_bytes) {
  if (signature.size() != 2 * static_cast<std::size_t>(integer_bytes))
    return {};
  const auto pair = owned(ECDSA_SIG_new());
  auto r = owned(BN_bin2bn(bytes_of(signature), integer_bytes, nullptr));
  auto s = owned(BN_bin2bn(bytes_of(signature) + integer_bytes, integer_bytes, nullptr));
  if (!pair || !r || !s)
    return {};
  ECDSA_SIG_set0(pair.get(), r.release(), s.release());
  std::string der(static_cast<std::size_t>(std::max(i2d_ECDSA_SIG(pair.get(), nullptr), 0)), '\0');
  auto* out = writable_bytes_of(der);
  return !der.empty() && i2d_ECDSA_SIG(pair.get(), &out) > 0 ? der : std::string{};
}

} // namespace

jwt_key::jwt_key(std::string_view method, const std::filesystem::path& private_file,
                 const std::filesystem::path& public_file)
    : method_{&find_method(method)}, can_sign_{!private_file.empty()} {
  const error_queue_guard guard;
  const bool symmetric = method_->kind == scheme::hmac;
  if (!can_sign_) {
    if (symmetric || public_file.empty())
      throw std::invalid_argument{"sign-method " + std::string{method} + " needs priv-key"
                                  + (symmetric ? "" : " or pub-key")};
    key_ = load_public_key(*method_, public_file);
    return;
  }
  key_ = load_private_key(*method_, private_file);
  if (!symmetric && !public_file.empty()
      && EVP_PKEY_eq(key_.get(), load_public_key(*method_, public_file).get()) != 1)
    throw std::invalid_argument{"pub-key " + public_file.string() + " does not match priv-key "
                                + private_file.string()};
  // Fail now rather than at the first login.
  if (!verify("probe", try_sign("probe")))
    throw std::invalid_argument{"failed to sign with key file " + private_file.string()
                                + ": the key is corrupt or too short for " + std::string{method}};
}

std::string_view jwt_key::method() const {
  return method_->name;
}

std::string jwt_key::try_sign(std::string_view text) const {
  const error_queue_guard guard;
  const auto context =
    start_digest(EVP_DigestSignInit_ex, *method_, key_.get(), RSA_PSS_SALTLEN_DIGEST);
  std::size_t size = 0;
  if (!context || EVP_DigestSign(context.get(), nullptr, &size, bytes_of(text), text.size()) != 1)
    return {};
  std::string signature(size, '\0');
  auto* out = writable_bytes_of(signature);
  if (EVP_DigestSign(context.get(), out, &size, bytes_of(text), text.size()) != 1)
    return {};
  signature.resize(size);
  return method_->kind == scheme::ecdsa ? ecdsa_from_der(signature, method_->integer_bytes)
                                        : signature;
}

std::string jwt_key::sign(std::string_view text) const {
  auto signature = try_sign(text);
  if (signature.empty())
    throw std::runtime_error{"failed to sign a JWT with " + std::string{method()}};
  return signature;
}

bool jwt_key::verify(std::string_view text, std::string_view signature) const {
  const error_queue_guard guard;
  std::string der;
  if (method_->kind == scheme::ecdsa) {
    der = ecdsa_to_der(signature, method_->integer_bytes);
    signature = der;
  }
  if (signature.empty())
    return false;
  if (method_->kind == scheme::hmac) {
    const auto expected = try_sign(text);
    return expected.size() == signature.size()
           && CRYPTO_memcmp(expected.data(), signature.data(), signature.size()) == 0;
  }
  // etcd accepts a PSS salt of any length.
  const auto context =
    start_digest(EVP_DigestVerifyInit_ex, *method_, key_.get(), RSA_PSS_SALTLEN_AUTO);
  return context
         && EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(), bytes_of(text),
                             text.size())
              == 1;
}

} // namespace troupe::auth
