#include "storage/engine/value_reference.hpp"

#include "messages/varint.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <array>
#include <boost/endian/buffers.hpp>
#include <cstring>
#include <xxhash.h>

// Selects AVX2 or AVX-512 at run time. The hashes are the same.
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h>
#endif

namespace troupe::storage {

namespace {

/// No version begins so: it would announce an empty stamp.
constexpr std::string_view reference_mark{"\0\0", 2};

/// Whether the bytes are spread evenly over an alphabet, as in ciphertext and in its base64 or hex
/// form. Two sampled bytes are then equal with a probability of 1 / alphabet size. In text, JSON
/// and protobuf, that probability is about twice as high.
/// @pre bytes.size() >= min_block_value_bytes.
bool looks_random(std::string_view bytes) {
  constexpr std::size_t runs = 32;
  constexpr std::size_t run_bytes = min_block_value_bytes / runs;
  constexpr std::size_t pairs = runs * run_bytes * (runs * run_bytes - 1) / 2;
  constexpr std::size_t smallest_alphabet = 10;
  std::array<std::uint16_t, 256> counts{};
  std::size_t equal_pairs = 0;
  for (std::size_t run = 1; run <= runs; ++run)
    for (const unsigned char byte :
         bytes.substr((bytes.size() / runs * run) - run_bytes, run_bytes))
      equal_pairs += counts[byte]++;
  const auto alphabet = counts.size() - static_cast<std::size_t>(std::ranges::count(counts, 0));
  return alphabet >= smallest_alphabet && equal_pairs * alphabet < pairs * 4 / 3;
}

/// Skips the stamp and the four numbers that `mvcc::encode_version` writes.
std::string_view value_of(std::string_view version) {
  std::uint64_t number = 0;
  if (version.starts_with('\0')) {
    version.remove_prefix(1);
    take_varint(version, number);
    version.remove_prefix(std::min<std::uint64_t>(number, version.size()));
  }
  for (int field = 0; field < 4; ++field)
    take_varint(version, number);
  return version;
}

} // namespace

value_place place_of(std::string_view version) {
  if (version.size() < min_block_value_bytes)
    return value_place::data;
  if (const auto value = value_of(version); value.size() >= min_block_value_bytes
                                            && value.size() < value_block_bytes / 2
                                            && !looks_random(value))
    return value_place::block;
  return version.size() < min_blob_bytes ? value_place::data : value_place::blob;
}

std::uint64_t hash_bytes(std::string_view bytes) {
  return XXH3_64bits(bytes.data(), bytes.size());
}

value_reference value_reference::to(std::string_view version, value_place place,
                                    std::uint64_t revision) {
  const auto value = value_of(version);
  return {place, revision, value.size(), hash_bytes(value),
          version.substr(0, version.size() - value.size())};
}

std::optional<value_reference> value_reference::decode(std::string_view record) {
  if (!record.starts_with(reference_mark))
    return std::nullopt;
  record.remove_prefix(reference_mark.size());
  std::uint64_t place = 0;
  value_reference result;
  boost::endian::little_uint64_buf_t hash{};
  if (!take_varint(record, place) || place < 1 || place > 2 || !take_varint(record, result.revision)
      || !take_varint(record, result.value_bytes) || record.size() < sizeof hash)
    throw storage_error{errc::data_damaged,
                        "the database is corrupt: cannot decode the reference to a value"};
  std::memcpy(hash.data(), record.data(), sizeof hash);
  result.place = static_cast<value_place>(place);
  result.value_hash = hash.value();
  result.head = record.substr(sizeof hash);
  return result;
}

void value_reference::encode(std::string& out) const {
  out = reference_mark;
  for (const auto number : {static_cast<std::uint64_t>(place), revision, value_bytes})
    append_varint(number, out);
  const boost::endian::little_uint64_buf_t hash{value_hash};
  out.append(reinterpret_cast<const char*>(hash.data()), sizeof hash).append(head);
}

} // namespace troupe::storage
