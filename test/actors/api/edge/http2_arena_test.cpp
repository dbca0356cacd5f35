#include "actors/api/edge/http2_arena.hpp"

#include <cstdint>
#include <gtest/gtest.h>
#include <string>

namespace troupe {
namespace {

TEST(http2_arena, packs_allocations_until_it_is_sealed) {
  http2_arena arena;
  const auto memory = arena.allocator();
  auto* first = static_cast<char*>(memory.calloc(3, 10, &arena));
  EXPECT_EQ(std::string(first, 30), std::string(30, '\0'));
  void* too_large = memory.malloc(4096, &arena);
  void* second = memory.realloc(nullptr, 16, &arena);
  EXPECT_EQ(second, first + 32);
  arena.seal();
  void* third = memory.malloc(16, &arena);
  EXPECT_NE(third, first + 48);
  EXPECT_EQ(memory.calloc(SIZE_MAX, 2, &arena), nullptr);
  for (auto* each : {too_large, second, third})
    memory.free(each, &arena);
}

TEST(http2_arena, starts_the_frame_buffer_on_the_first_page) {
  http2_arena arena;
  const auto memory = arena.allocator();
  auto* session = static_cast<char*>(memory.malloc(4000, &arena));
  EXPECT_EQ(memory.realloc(nullptr, 16'394, &arena), session + 4000);
}

TEST(http2_arena, realloc_keeps_the_content) {
  http2_arena arena;
  const auto memory = arena.allocator();
  auto* bytes = static_cast<char*>(memory.malloc(1, &arena));
  *bytes = 'x';
  for (const auto size : {1U << 16, 1U << 17}) {
    bytes = static_cast<char*>(memory.realloc(bytes, size, &arena));
    EXPECT_EQ(*bytes, 'x');
  }
  memory.free(bytes, &arena);
}

} // namespace
} // namespace troupe
