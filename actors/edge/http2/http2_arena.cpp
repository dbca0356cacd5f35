#include "actors/edge/http2/http2_arena.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace troupe {

void* http2_arena::allocate(std::size_t size) {
  constexpr std::size_t frame_buffer_bytes = 16 << 10;
  constexpr std::size_t usual_frame_bytes = 64;
  const auto end = size >= frame_buffer_bytes ? sizeof(pages) : alignof(pages) - usual_frame_bytes;
  if (used_ >= end || size > end - used_)
    return std::malloc(size);
  constexpr auto mask = alignof(std::max_align_t) - 1;
  return &pages_->bytes[std::exchange(used_, (used_ + size + mask) & ~mask)];
}

std::size_t http2_arena::bytes_from(const void* pointer) const {
  const auto offset =
    reinterpret_cast<std::uintptr_t>(pointer) - reinterpret_cast<std::uintptr_t>(pages_.get());
  return sizeof(pages) - std::min<std::size_t>(offset, sizeof(pages));
}

nghttp2_mem http2_arena::allocator() {
  nghttp2_mem result{};
  result.mem_user_data = this;
  result.malloc = [](std::size_t size, void* self) {
    return static_cast<http2_arena*>(self)->allocate(size);
  };
  result.free = [](void* pointer, void* self) {
    if (static_cast<http2_arena*>(self)->bytes_from(pointer) == 0)
      std::free(pointer);
  };
  result.calloc = [](std::size_t count, std::size_t size, void* self) -> void* {
    if (__builtin_mul_overflow(count, size, &size))
      return nullptr;
    auto* fresh = static_cast<http2_arena*>(self)->allocate(size);
    return fresh != nullptr ? std::memset(fresh, 0, size) : nullptr;
  };
  result.realloc = [](void* pointer, std::size_t size, void* self) -> void* {
    auto& arena = *static_cast<http2_arena*>(self);
    if (pointer == nullptr)
      return arena.allocate(size);
    const auto readable = arena.bytes_from(pointer);
    if (readable == 0)
      return std::realloc(pointer, size);
    auto* moved = std::malloc(size);
    return moved != nullptr ? std::memcpy(moved, pointer, std::min(size, readable)) : nullptr;
  };
  return result;
}

} // namespace troupe
