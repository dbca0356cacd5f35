#include "apps/troupectl/encryption/age_cipher.hpp"

#include "actors/runtime/text/base64.hpp"
#include "apps/troupectl/encryption/age_primitives.hpp"

#include <openssl/crypto.h>
#include <utility>

namespace troupe::ctl::age {

namespace {

constexpr std::size_t file_key_bytes = 16;
constexpr std::size_t payload_nonce_bytes = 16;
constexpr std::size_t chunk_bytes = 64 << 10;
constexpr std::string_view x25519_type = "X25519";

/// A big-endian counter of 11 bytes, and a flag.
std::string chunk_nonce(std::uint64_t index, bool last) {
  std::string nonce(nonce_bytes, '\0');
  nonce.back() = last ? 1 : 0;
  for (auto at = nonce_bytes - 2; index != 0; index >>= 8)
    nonce[at--] = static_cast<char>(index & 0xff);
  return nonce;
}

std::string wrapping_key(const std::string& secret, const std::string& share, const recipient& to) {
  return hkdf(secret, share + to.public_key, "age-encryption.org/v1/X25519");
}

stanza wrap_file_key(const std::string& file_key, const recipient& to) {
  const auto ephemeral = random_bytes(key_bytes);
  const auto share = x25519_public_key(ephemeral);
  const auto key = wrapping_key(x25519(ephemeral, share, to.public_key).value(), share, to);
  return {{std::string{x25519_type}, encode_unpadded_base64(share)},
          seal(key, chunk_nonce(0, false), file_key)};
}

std::optional<std::string> unwrap_file_key(const stanza& wrapped, const identity& own) {
  if (wrapped.arguments.front() != x25519_type)
    return std::nullopt;
  const auto share = wrapped.arguments.size() == 2 ? decode_unpadded(wrapped.arguments[1]) : "";
  const auto secret = share.size() == key_bytes
                        ? x25519(own.private_key, own.as_recipient.public_key, share)
                        : std::nullopt;
  if (!secret || wrapped.body.size() != file_key_bytes + tag_bytes)
    throw corrupt_file("invalid X25519 stanza");
  return unseal(wrapping_key(*secret, share, own.as_recipient), chunk_nonce(0, false),
                wrapped.body);
}

std::string header_mac(const std::string& file_key, const std::string& text) {
  return hmac(hkdf(file_key, "", "header"), text);
}

/// Converts and removes the pieces of `size` bytes that more bytes follow.
template <class Function>
std::string take_inner_chunks(std::string& pending, std::size_t size, Function convert) {
  std::string converted;
  std::size_t at = 0;
  for (; pending.size() - at > size; at += size)
    converted += convert(std::string_view{pending}.substr(at, size));
  pending.erase(0, at);
  return converted;
}

} // namespace

encryptor::encryptor(const std::vector<recipient>& recipients)
    : file_key_(random_bytes(file_key_bytes)), nonce_(random_bytes(payload_nonce_bytes)),
      payload_key_(hkdf(file_key_, nonce_, "payload")) {
  for (const auto& each : recipients)
    stanzas_.push_back(wrap_file_key(file_key_, each));
}

std::string encryptor::header_with(const std::vector<stanza>& all) const {
  const auto text = header_text(all);
  return text + ' ' + encode_unpadded_base64(header_mac(file_key_, text)) + '\n';
}

std::string encryptor::add(std::string_view plaintext) {
  pending_ += plaintext;
  return std::exchange(nonce_, {})
         + take_inner_chunks(pending_, chunk_bytes, [this](std::string_view chunk) {
             return seal(payload_key_, chunk_nonce(chunk_count_++, false), chunk);
           });
}

std::string encryptor::finish() {
  return nonce_ + seal(payload_key_, chunk_nonce(chunk_count_++, true), pending_);
}

std::optional<decryptor> decryptor::open(const header& of_file,
                                         const std::vector<identity>& identities) {
  for (const auto& own : identities) {
    for (const auto& wrapped : of_file.stanzas) {
      const auto file_key = unwrap_file_key(wrapped, own);
      if (!file_key)
        continue;
      const auto mac = header_mac(*file_key, header_text(of_file.stanzas));
      if (mac.size() != of_file.mac.size()
          || CRYPTO_memcmp(mac.data(), of_file.mac.data(), mac.size()) != 0)
        throw corrupt_file("the age header fails its authentication");
      return decryptor{*file_key};
    }
  }
  return std::nullopt;
}

std::string decryptor::add(std::string_view payload) {
  pending_ += payload;
  if (payload_key_.empty() && pending_.size() >= payload_nonce_bytes) {
    payload_key_ = hkdf(file_key_, pending_.substr(0, payload_nonce_bytes), "payload");
    pending_.erase(0, payload_nonce_bytes);
  }
  return take_inner_chunks(pending_, chunk_bytes + tag_bytes,
                           [this](std::string_view chunk) { return decrypt_chunk(chunk, false); });
}

std::string decryptor::finish() {
  // Only an empty file ends with an empty chunk.
  if (payload_key_.empty() || (chunk_count_ > 0 && pending_.size() == tag_bytes))
    throw corrupt_file("the encrypted data is truncated");
  return decrypt_chunk(pending_, true);
}

std::string decryptor::decrypt_chunk(std::string_view sealed, bool last) {
  auto plaintext = unseal(payload_key_, chunk_nonce(chunk_count_++, last), sealed);
  if (!plaintext)
    throw corrupt_file("the encrypted data is damaged or truncated");
  return std::move(*plaintext);
}

} // namespace troupe::ctl::age
