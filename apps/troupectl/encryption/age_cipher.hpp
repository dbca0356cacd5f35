#pragma once

#include "apps/troupectl/encryption/age_header.hpp"
#include "apps/troupectl/encryption/age_keys.hpp"

#include <cstdint>
#include <optional>

/// Encrypts and decrypts age files in pieces of any size.
namespace troupe::ctl::age {

/// Encrypts one file. The file is `header_with(stanzas())`, the results of `add`, and `finish()`.
class encryptor {
public:
  /// @pre `recipients` is not empty.
  explicit encryptor(const std::vector<recipient>& recipients);

  /// One for each recipient.
  const std::vector<stanza>& stanzas() const {
    return stanzas_;
  }

  /// Returns the authenticated header. The caller may add stanzas of its own.
  std::string header_with(const std::vector<stanza>& all) const;

  std::string add(std::string_view plaintext);
  std::string finish();

private:
  std::string file_key_;
  std::vector<stanza> stanzas_;
  /// Empty once it is in the output.
  std::string nonce_;
  std::string payload_key_;
  std::string pending_;
  std::uint64_t chunk_count_ = 0;
};

/// Decrypts one file's payload. All output is authentic, but only `finish` detects a truncation.
/// All functions throw corrupt_file.
class decryptor {
public:
  /// Returns nothing if the file is encrypted to none of `identities`.
  static std::optional<decryptor> open(const header& of_file,
                                       const std::vector<identity>& identities);

  std::string add(std::string_view payload);
  std::string finish();

private:
  explicit decryptor(std::string file_key) : file_key_(std::move(file_key)) {}

  std::string decrypt_chunk(std::string_view sealed, bool last);

  std::string file_key_;
  /// Empty until the nonce has arrived.
  std::string payload_key_;
  std::string pending_;
  std::uint64_t chunk_count_ = 0;
};

} // namespace troupe::ctl::age
