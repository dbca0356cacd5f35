#include "actors/auth/password.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <crypt.h>
#include <memory>
#include <openssl/crypto.h>
#include <stdexcept>
#include <system_error>

namespace troupe::auth {

namespace {

constexpr std::size_t max_password_bytes = 72;
constexpr std::uint32_t min_bcrypt_cost = 4;
constexpr std::uint32_t max_bcrypt_cost = 31;

// A hash is "$2b$", two digits of cost, "$", 22 characters of salt and 31 of digest.
constexpr std::size_t cost_offset = 4;
constexpr std::size_t salt_offset = 7;
constexpr std::size_t digest_offset = 29;
constexpr std::size_t hash_bytes = 60;
constexpr std::string_view bcrypt_alphabet =
  "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

/// etcd computes this variant whatever a hash's prefix is. libxcrypt's $2a$ differs from it for
/// some passwords that contain the byte 0xff.
constexpr const char* bcrypt_variant = "$2b$";

/// libxcrypt takes C strings, so it would hash only the part before a zero byte.
bool has_zero_byte(std::string_view password) {
  return password.find('\0') != std::string_view::npos;
}

/// @param setting the variant, cost and salt.
std::string bcrypt(std::string_view password, const char* setting) {
  const std::string phrase{password.substr(0, max_password_bytes)};
  const auto scratch = std::make_unique<crypt_data>();
  const char* hash = crypt_rn(phrase.c_str(), setting, scratch.get(), sizeof(crypt_data));
  if (hash == nullptr)
    throw std::system_error{errno, std::generic_category(), "failed to compute a bcrypt hash"};
  return hash;
}

} // namespace

std::string password_problem(std::string_view password) {
  if (password.size() > max_password_bytes)
    return "bcrypt: password length exceeds 72 bytes";
  if (has_zero_byte(password))
    return "bcrypt: password contains a zero byte";
  return {};
}

std::string hash_password(std::string_view password, std::uint32_t cost) {
  if (const auto problem = password_problem(password); !problem.empty())
    throw std::invalid_argument{problem};
  if (cost < min_bcrypt_cost || cost > max_bcrypt_cost)
    throw std::invalid_argument{"bcrypt: cost " + std::to_string(cost) + " is outside 4..31"};
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  // Given no random bytes, libxcrypt takes them from the kernel.
  if (crypt_gensalt_rn(bcrypt_variant, cost, nullptr, 0, setting.data(), setting.size()) == nullptr)
    throw std::system_error{errno, std::generic_category(), "failed to generate a bcrypt salt"};
  return bcrypt(password, setting.data());
}

bool verify_password(std::string_view password, std::string_view hash) {
  if (has_zero_byte(password) || !is_bcrypt_hash(hash, max_bcrypt_cost))
    return false;
  const auto setting =
    bcrypt_variant + std::string{hash.substr(cost_offset, digest_offset - cost_offset)};
  const auto computed = bcrypt(password, setting.c_str());
  const auto digest = hash.substr(digest_offset);
  return CRYPTO_memcmp(&computed.at(digest_offset), digest.data(), digest.size()) == 0;
}

bool is_bcrypt_hash(std::string_view hash, std::uint32_t max_cost) {
  if (hash.size() != hash_bytes
      || !(hash.starts_with("$2a$") || hash.starts_with("$2b$") || hash.starts_with("$2y$"))
      || hash.find_first_not_of("0123456789", cost_offset) != salt_offset - 1
      || hash[salt_offset - 1] != '$'
      || hash.find_first_not_of(bcrypt_alphabet, salt_offset) != std::string_view::npos)
    return false;
  const auto cost =
    static_cast<std::uint32_t>(10 * (hash[cost_offset] - '0') + (hash[cost_offset + 1] - '0'));
  return cost >= min_bcrypt_cost && cost <= std::min(max_cost, max_bcrypt_cost);
}

} // namespace troupe::auth
