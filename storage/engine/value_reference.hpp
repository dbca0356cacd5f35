#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::storage {

/// Where a version of a key is stored. See "Values" in storage/format.md.
enum class value_place : std::uint8_t {
  /// In `data` itself.
  data,
  /// In a blob file, which compactions do not rewrite.
  blob,
  /// In a large block, compressed together with its neighbours.
  block,
};

inline constexpr std::size_t min_block_value_bytes = 512;
inline constexpr std::size_t min_blob_bytes = 4096;
/// A value of half this size has too few neighbours in a block to gain from them.
inline constexpr std::size_t value_block_bytes = std::size_t{128} << 10;

/// Chooses by the size of the version, and by whether a sample of its bytes looks random.
value_place place_of(std::string_view version);

/// The hash of a key or a value in the digest.
std::uint64_t hash_bytes(std::string_view bytes);

/// What `data` holds of a version that is stored elsewhere: everything but the user's value.
struct value_reference {
  value_place place = value_place::data;
  /// Identifies the version among those of its key.
  std::uint64_t revision = 0;
  std::uint64_t value_bytes = 0;
  std::uint64_t value_hash = 0;
  /// The part of the version before the user's value.
  std::string_view head;

  /// The result refers to `version`.
  static value_reference to(std::string_view version, value_place place, std::uint64_t revision);

  /// Returns none if the record is a whole version. The result refers to `record`.
  /// @throws storage_error data_damaged.
  static std::optional<value_reference> decode(std::string_view record);

  /// Whether `version` has the value that was hashed.
  bool matches(std::string_view version) const {
    return version.size() >= value_bytes
           && hash_bytes(version.substr(version.size() - value_bytes)) == value_hash;
  }

  /// Replaces `out`.
  void encode(std::string& out) const;
};

} // namespace troupe::storage
