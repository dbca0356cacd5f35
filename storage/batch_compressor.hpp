#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::storage {

/// Compresses batches of log entries with LZ4 while that pays, for the Raft log and for peer links.
/// A compressed batch is its plain size (4 bytes, little-endian) and one LZ4 block. Not
/// thread-safe.
///
/// No batch refers to an earlier one. That would shrink single values further, but a client who
/// sees the sizes could then test one guess after another against a value of another client.
class batch_compressor {
public:
  /// Larger batches stay plain. This bounds what a false size can allocate.
  static constexpr std::size_t max_plain_bytes = std::size_t{4} << 20;

  /// Returns `plain` in at most three quarters of its size, or else an empty string. Small batches
  /// and batches of small entries are not tried. While batches do not shrink, ever more of them are
  /// skipped, up to 63 of 64.
  std::string compress(std::string_view plain, std::size_t entries);

  /// Returns an empty string if `compressed` is malformed.
  static std::string decompress(std::string_view compressed);

private:
  unsigned skips_left_ = 0;
  unsigned skips_after_failure_ = 0;
};

} // namespace troupe::storage
