#include "actors/edge/http2/http2_arena.hpp"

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

TEST(http2_arena, puts_the_frames_of_nghttp2_on_the_page_of_its_session) {
  http2_arena arena;
  auto memory = arena.allocator();
  nghttp2_session_callbacks* callbacks = nullptr;
  ASSERT_EQ(nghttp2_session_callbacks_new(&callbacks), 0);
  nghttp2_session* session = nullptr;
  ASSERT_EQ(nghttp2_session_server_new3(&session, callbacks, nullptr, nullptr, &memory), 0);
  arena.seal();
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0);
  const std::uint8_t* frame = nullptr;
  EXPECT_GT(nghttp2_session_mem_send(session, &frame), 0);
  EXPECT_EQ(reinterpret_cast<std::uintptr_t>(frame) / 4096,
            reinterpret_cast<std::uintptr_t>(session) / 4096);
  nghttp2_session_del(session);
  nghttp2_session_callbacks_del(callbacks);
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
