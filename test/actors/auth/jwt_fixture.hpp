#pragma once

#include "actors/auth/jwt.hpp"
#include "actors/auth/jwt_key.hpp"
#include "actors/net/tls/openssl_ptr.hpp"
#include "actors/runtime/text/base64.hpp"
#include "messages/ensure.hpp"
#include "storage/fs/temporary_directory.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <string>
#include <string_view>

namespace troupe::auth::test_keys {

inline std::string base64url(const std::string& bytes) {
  auto text = encode_unpadded_base64(bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

/// Returns a token with any header and claims, correctly signed.
inline std::string signed_token(const jwt_key& key, const std::string& header,
                                const std::string& claims) {
  const auto text = base64url(header) + '.' + base64url(claims);
  return text + '.' + base64url(key.sign(text));
}

/// A temporary directory of key files.
class key_directory {
public:
  std::string path(std::string_view name) const {
    return root_.path() + '/' + std::string{name};
  }

  /// Returns the path of the new file.
  std::string write(std::string_view name, std::string_view content) const {
    std::ofstream{path(name), std::ios::binary} << content;
    return path(name);
  }

  /// Creates a file by calling `write_to` with a BIO, and returns its path.
  template <class Writer>
  std::string write_pem(std::string_view name, Writer write_to) const {
    const auto file = tls::owned(BIO_new_file(path(name).c_str(), "w"));
    ensure(write_to(file.get()) == 1, "the PEM file is written");
    return path(name);
  }

  /// Writes a new key pair to `name` and `name`.pub.
  /// @param type "RSA-" and a number of bits, a curve such as "P-256", or "ED25519".
  std::shared_ptr<EVP_PKEY> generate(const std::string& name, const std::string& type) const {
    EVP_PKEY* made = nullptr;
    if (type.starts_with("RSA-"))
      made = EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::stoul(type.substr(4)));
    else if (type.starts_with("P-"))
      made = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", type.c_str());
    else
      made = EVP_PKEY_Q_keygen(nullptr, nullptr, type.c_str());
    write_pem(name, [&](BIO* file) {
      return PEM_write_bio_PrivateKey(file, made, nullptr, nullptr, 0, nullptr, nullptr);
    });
    write_pem(name + ".pub", [&](BIO* file) { return PEM_write_bio_PUBKEY(file, made); });
    return tls::owned(made);
  }

private:
  temporary_directory root_{std::filesystem::temp_directory_path(), "troupe-jwt-"};
};

} // namespace troupe::auth::test_keys
