#include "storage/batch_compressor.hpp"

#include <algorithm>
#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <lz4.h>

namespace troupe::storage {
namespace {

constexpr std::size_t size_bytes = 4;
constexpr std::size_t min_plain_bytes = 2048;
/// A small write takes so little CPU time that LZ4 would add a noticeable share.
constexpr std::size_t min_mean_entry_bytes = 1024;
constexpr unsigned max_skips = 63;
/// Every write waits for this compression, and the log is kept only briefly.
constexpr int acceleration = 8;

} // namespace

std::string batch_compressor::compress(std::string_view plain, std::size_t entries) {
  std::string result;
  if (plain.size() < std::max(min_plain_bytes, entries * min_mean_entry_bytes)
      || plain.size() > max_plain_bytes)
    return result;
  if (skips_left_ > 0) {
    --skips_left_;
    return result;
  }
  result.resize_and_overwrite(plain.size() / 4 * 3, [&](char* out, std::size_t room) {
    boost::endian::store_little_u32(reinterpret_cast<unsigned char*>(out),
                                    static_cast<std::uint32_t>(plain.size()));
    const auto used =
      LZ4_compress_fast(plain.data(), out + size_bytes, static_cast<int>(plain.size()),
                        static_cast<int>(room - size_bytes), acceleration);
    return used > 0 ? size_bytes + static_cast<std::size_t>(used) : 0;
  });
  skips_left_ = result.empty() ? skips_after_failure_ : 0;
  skips_after_failure_ = result.empty() ? std::min((2 * skips_left_) + 1, max_skips) : 0;
  return result;
}

std::string batch_compressor::decompress(std::string_view compressed) {
  std::string result;
  if (compressed.size() <= size_bytes || compressed.size() > max_plain_bytes)
    return result;
  const auto claimed =
    boost::endian::load_little_u32(reinterpret_cast<const unsigned char*>(compressed.data()));
  if (claimed > max_plain_bytes)
    return result;
  compressed.remove_prefix(size_bytes);
  result.resize_and_overwrite(claimed, [&](char* out, std::size_t) {
    const auto size = static_cast<int>(claimed);
    const auto used =
      LZ4_decompress_safe(compressed.data(), out, static_cast<int>(compressed.size()), size);
    return used == size ? claimed : 0;
  });
  return result;
}

} // namespace troupe::storage
