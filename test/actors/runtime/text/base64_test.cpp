#include "actors/runtime/text/base64.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

TEST(base64_text, encodes_with_padding) {
  EXPECT_EQ(encode_base64(""), "");
  EXPECT_EQ(encode_base64("f"), "Zg==");
  EXPECT_EQ(encode_base64("fo"), "Zm8=");
  EXPECT_EQ(encode_base64("foo"), "Zm9v");
  EXPECT_EQ(encode_base64("\xff\xfe\xfd\xfc"), "//79/A==");
}

TEST(base64_text, decodes_only_padded_text_of_the_standard_alphabet) {
  EXPECT_EQ(decode_base64(""), "");
  EXPECT_EQ(decode_base64("//79/A=="), "\xff\xfe\xfd\xfc");
  for (const auto* text : {"Zg", "Zg=", "Z g=", "__79", "Zg==Zg=="})
    EXPECT_EQ(decode_base64(text), std::nullopt) << text;
}

TEST(base64_text, canonical_text_has_no_unused_bits_or_surplus_padding) {
  EXPECT_EQ(decode_canonical_base64("Zg=="), "f");
  for (const auto* text : {"Zh==", "Zg======"}) {
    EXPECT_EQ(decode_base64(text), "f") << text;
    EXPECT_EQ(decode_canonical_base64(text), std::nullopt) << text;
  }
}

TEST(base64_text, unpadded_text_is_canonical_and_has_no_padding) {
  EXPECT_EQ(encode_unpadded_base64("f"), "Zg");
  EXPECT_EQ(decode_unpadded_base64("Zg"), "f");
  for (const auto* text : {"Zg==", "Zg=", "Zh", "Z"})
    EXPECT_EQ(decode_unpadded_base64(text), std::nullopt) << text;
}

} // namespace
} // namespace troupe
