#include "apps/troupectl/encryption/age_keys.hpp"

#include "actors/runtime/text/lower_case.hpp"
#include "apps/troupectl/encryption/age_primitives.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <stdexcept>

namespace troupe::ctl::age {

namespace {

// Keys are written in Bech32 (BIP 173): a prefix, "1", digits of 5 bits, and a checksum.
constexpr std::string_view bech32_digits = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
constexpr std::size_t checksum_digits = 6;
constexpr std::size_t key_digits = 52;
constexpr std::string_view recipient_prefix = "age";
constexpr std::string_view identity_prefix = "age-secret-key-";
constexpr std::string_view post_quantum_prefix = "age-secret-key-pq-1";

/// Regroups values of `from` bits into values of `to` bits, and pads the last one with zeros.
std::string regroup_bits(std::string_view values, unsigned from, unsigned to) {
  std::string groups;
  std::uint32_t pending = 0;
  unsigned bits = 0;
  const auto mask = (1U << to) - 1;
  for (const unsigned char value : values) {
    pending = pending << from | value;
    for (bits += from; bits >= to; bits -= to)
      groups += static_cast<char>(pending >> (bits - to) & mask);
  }
  if (bits > 0)
    groups += static_cast<char>(pending << (to - bits) & mask);
  return groups;
}

std::uint32_t bech32_checksum(std::string_view prefix, std::string_view values) {
  constexpr std::array<std::uint32_t, 5> generator{0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd,
                                                   0x2a1462b3};
  std::uint32_t sum = 1;
  const auto add = [&](unsigned value) {
    const auto top = sum >> 25;
    sum = (sum & 0x1ffffff) << 5 ^ value;
    for (std::size_t bit = 0; bit < generator.size(); ++bit)
      sum ^= (top >> bit & 1) * generator[bit];
  };
  for (const unsigned char each : prefix)
    add(each >> 5);
  add(0);
  for (const unsigned char each : prefix)
    add(each & 31);
  for (const unsigned char each : std::string{values} + std::string(checksum_digits, '\0'))
    add(each);
  return sum ^ 1;
}

std::string encode_key(std::string_view prefix, std::string_view key) {
  const auto values = regroup_bits(key, 8, 5);
  auto text = std::string{prefix} + '1';
  for (const unsigned char value : values)
    text += bech32_digits[value];
  const auto sum = bech32_checksum(prefix, values);
  for (auto digit = checksum_digits; digit-- > 0;)
    text += bech32_digits[sum >> 5 * digit & 31];
  return text;
}

/// @pre `text` is in lower case and starts with `prefix` and "1".
std::string decode_key(std::string_view prefix, std::string_view text) {
  std::string values;
  for (const char digit : text.substr(prefix.size() + 1, key_digits))
    values += static_cast<char>(bech32_digits.find(digit) & 31);
  auto key = regroup_bits(values, 5, 8).substr(0, key_bytes);
  if (key.size() != key_bytes || encode_key(prefix, key) != text)
    throw std::invalid_argument("the key is mistyped, incomplete or followed by other text");
  return key;
}

} // namespace

bool mentions_private_key(std::string_view text) {
  const auto lower = lower_case(text);
  return lower.find(std::string{identity_prefix} + '1') != std::string::npos
         || lower.find(post_quantum_prefix) != std::string::npos;
}

bool is_unsupported_identity(std::string_view text) {
  const auto lower = lower_case(text);
  return lower.starts_with(post_quantum_prefix) || lower.starts_with("age-plugin-");
}

recipient parse_recipient(std::string_view text) {
  const auto lower = lower_case(text);
  if (mentions_private_key(text))
    throw std::invalid_argument("this is a private key; 'age-keygen -y' prints its public key");
  if (!lower.starts_with("age1"))
    throw std::invalid_argument("expected a public key that starts with age1; SSH keys and other "
                                "types are not supported");
  if (lower.size() > 2 * key_bytes && lower.rfind('1') > recipient_prefix.size()
      && lower.find(' ') == std::string::npos)
    throw std::invalid_argument(
      "only X25519 keys are supported, not post-quantum keys or those of age plugins");
  recipient parsed{decode_key(recipient_prefix, lower)};
  const auto probe = random_bytes(key_bytes);
  if (!x25519(probe, x25519_public_key(probe), parsed.public_key))
    throw std::invalid_argument("the key is not a valid X25519 public key");
  return parsed;
}

identity parse_identity(std::string_view text) {
  const auto lower = lower_case(text);
  if (lower.starts_with("age1"))
    throw std::invalid_argument("this is a public key; use the file that age-keygen wrote");
  if (!lower.starts_with(std::string{identity_prefix} + '1'))
    throw std::invalid_argument("expected a private key that starts with AGE-SECRET-KEY-1; SSH "
                                "keys and age plugins are not supported");
  const auto key = decode_key(identity_prefix, lower);
  return {key, {x25519_public_key(key)}};
}

std::string to_string(const recipient& key) {
  return encode_key(recipient_prefix, key.public_key);
}

} // namespace troupe::ctl::age
