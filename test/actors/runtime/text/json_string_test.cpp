#include "actors/runtime/text/json_string.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

TEST(json_strings, are_escaped_as_go_does) {
  EXPECT_EQ(json_string("<a>&\"\\\n\t\b\x7f"), R"("\u003ca\u003e\u0026\"\\\n\t\u0008)"
                                               "\x7f\"");
  EXPECT_EQ(json_string("\u00e4\u2028\U0001F600"), "\"\u00e4\\u2028\U0001F600\"");
  EXPECT_EQ(json_string("\xc0\x80z\xed\xa0\x80\xe2\x82"),
            R"("\ufffd\ufffdz\ufffd\ufffd\ufffd\ufffd\ufffd")");
  EXPECT_EQ(json_string("a\"\\\n\t\x01<>&\xff\xe2\x80\xa8é"),
            "\"a\\\"\\\\\\n\\t\\u0001\\u003c\\u003e\\u0026\\ufffd\\u2028é\"");
}

} // namespace
} // namespace troupe
