#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

/// The page layout of bbolt format 2, which etcd 3.4 to 3.7 use. The structs have the layout of the
/// file, which is little-endian and unaligned: copy them in and out with memcpy.
namespace troupe::etcd::bbolt {

inline constexpr std::uint32_t magic = 0xED0CDAED;
inline constexpr std::uint32_t version = 2;
inline constexpr std::uint32_t min_page_bytes = 1024;
inline constexpr std::uint32_t max_page_bytes = min_page_bytes << 14;
inline constexpr std::uint32_t max_key_bytes = 32'768;
/// Pages 0 and 1 are the meta pages.
inline constexpr std::uint64_t first_data_page = 2;
inline constexpr std::uint64_t no_freelist = UINT64_MAX;

// Values of `page_header::kind`.
inline constexpr std::uint16_t branch_page = 0x01;
inline constexpr std::uint16_t leaf_page = 0x02;
inline constexpr std::uint16_t meta_page = 0x04;

/// In `leaf_element::flags`: the value is a `bucket_header`.
inline constexpr std::uint32_t bucket_flag = 1;

/// Followed by `count` elements, or by a `meta`.
struct page_header {
  std::uint64_t id = 0;
  std::uint16_t kind = 0;
  std::uint16_t count = 0;
  /// The number of following pages, without headers, that continue this one.
  std::uint32_t overflow = 0;
};

struct branch_element {
  /// Offset of the key from the first byte of this element.
  std::uint32_t position = 0;
  std::uint32_t key_bytes = 0;
  std::uint64_t child = 0;
};

struct leaf_element {
  std::uint32_t flags = 0;
  /// Offset of the key from the first byte of this element. The value follows the key.
  std::uint32_t position = 0;
  std::uint32_t key_bytes = 0;
  std::uint32_t value_bytes = 0;
};

struct bucket_header {
  /// 0: the bucket is inline, and its only leaf page follows this header.
  std::uint64_t root = 0;
  std::uint64_t sequence = 0;
};

struct meta {
  std::uint32_t magic = bbolt::magic;
  std::uint32_t version = bbolt::version;
  std::uint32_t page_bytes = 0;
  std::uint32_t flags = 0;
  bucket_header root;
  std::uint64_t freelist = no_freelist;
  /// The number of pages in use, including the meta pages.
  std::uint64_t pages = 0;
  std::uint64_t txid = 0;
  std::uint64_t checksum = 0;
};

inline constexpr std::size_t element_bytes = 16;

static_assert(sizeof(page_header) == 16 && sizeof(bucket_header) == 16 && sizeof(meta) == 64);
static_assert(sizeof(branch_element) == element_bytes && sizeof(leaf_element) == element_bytes);

/// The bytes of one of the structs above.
template <class Struct>
std::string_view bytes_of(const Struct& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

/// The correct value of `meta::checksum`: FNV-1a of the fields before it.
inline std::uint64_t checksum_of(const meta& fields) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const auto byte : bytes_of(fields).substr(0, offsetof(meta, checksum)))
    hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
  return hash;
}

} // namespace troupe::etcd::bbolt
