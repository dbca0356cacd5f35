#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <nghttp2/nghttp2.h>

namespace troupe {

/// Saves one resident page per HTTP/2 connection. nghttp2's last allocation for a new session is a
/// 16 KiB frame buffer, of which gRPC uses only the first bytes, because DATA bypasses it. The
/// arena puts those bytes on one page with the session's small allocations. Must outlive the
/// session.
class http2_arena {
public:
  /// Uses malloc for whatever does not fit, and for everything after `seal`.
  nghttp2_mem allocator();

  void seal() {
    used_ = sizeof(pages);
  }

private:
  struct alignas(4096) pages {
    std::array<std::byte, 20 << 10> bytes;
  };

  void* allocate(std::size_t size);
  /// Returns the distance from `pointer` to the arena's end, or 0 if it points elsewhere.
  std::size_t bytes_from(const void* pointer) const;

  std::unique_ptr<pages> pages_ = std::make_unique_for_overwrite<pages>();
  std::size_t used_ = 0;
};

} // namespace troupe
