#include "actors/runtime/text/utf8.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

TEST(utf8_text, rejects_truncated_sequences_and_surrogates) {
  using namespace std::string_literals;
  EXPECT_TRUE(is_utf8(""));
  EXPECT_TRUE(is_utf8("\0\x7f é"s));
  EXPECT_FALSE(is_utf8("é"s.substr(0, 1)));
  EXPECT_FALSE(is_utf8("\xed\xa0\x80")); // half of a surrogate pair
}

} // namespace
} // namespace troupe
