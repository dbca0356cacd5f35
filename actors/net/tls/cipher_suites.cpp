#include "actors/net/tls/cipher_suites.hpp"

#include "actors/net/tls/tls_error.hpp"

#include <algorithm>

namespace troupe::tls {

namespace {

struct cipher_suite {
  std::string_view iana;
  /// Empty if the name selects nothing for TLS 1.2.
  std::string_view openssl;
};

constexpr cipher_suite known_suites[] = {
  {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"},
  {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384"},
  {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"},
  {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"},
  {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "ECDHE-ECDSA-AES128-SHA"},
  {"TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA"},
  {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256"},
  {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"},
  {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"},
  {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"},
  {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"},
  {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "ECDHE-RSA-AES128-SHA"},
  {"TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "ECDHE-RSA-AES256-SHA"},
  {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"},
  {"TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256"},
  {"TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384"},
  {"TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"},
  {"TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"},
  {"TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256"},
  {"TLS_AES_128_GCM_SHA256", ""},
  {"TLS_AES_256_GCM_SHA384", ""},
  {"TLS_CHACHA20_POLY1305_SHA256", ""},
  {"TLS_RSA_WITH_RC4_128_SHA", ""},
  {"TLS_RSA_WITH_3DES_EDE_CBC_SHA", ""},
  {"TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", ""},
  {"TLS_ECDHE_RSA_WITH_RC4_128_SHA", ""},
  {"TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", ""},
};

const cipher_suite* find_suite(std::string_view name) {
  const auto* found = std::ranges::find(known_suites, name, &cipher_suite::iana);
  return found == std::end(known_suites) ? nullptr : found;
}

} // namespace

bool is_cipher_suite(std::string_view name) {
  return find_suite(name) != nullptr;
}

std::string cipher_list(const std::vector<std::string>& names) {
  if (names.empty())
    return "ECDHE+AESGCM:ECDHE+CHACHA20";
  std::string result;
  for (const auto& name : names) {
    const auto* suite = find_suite(name);
    if (suite == nullptr)
      throw tls_error{"unexpected TLS cipher suite \"" + name + "\""};
    if (!suite->openssl.empty())
      result.append(result.empty() ? "" : ":").append(suite->openssl);
  }
  return result;
}

} // namespace troupe::tls
