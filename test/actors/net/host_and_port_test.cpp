#include "actors/net/port/host_and_port.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

TEST(host_and_port, parses_what_it_formats) {
  for (const char* text : {"a:1", "10.0.0.1:65535", "[::1]:2380"})
    EXPECT_EQ(to_string(parse_host_port(text).value()), text);
  for (const char* text : {"", "a", "a:", ":1", "[]:1", "::1:1", "a/b:1", "a:0", "a:+1", "a:65536"})
    EXPECT_FALSE(parse_host_port(text)) << text;
}

TEST(host_and_port, only_loopback_literals_are_loopback) {
  for (const char* host : {"127.0.0.1", "127.8.9.1", "::1", "::ffff:127.0.0.1"})
    EXPECT_TRUE(is_loopback(host)) << host;
  for (const char* host : {"", "0.0.0.0", "::", "10.0.0.1", "128.0.0.1", "fe80::1",
                           "::ffff:10.0.0.1", "localhost", "x"})
    EXPECT_FALSE(is_loopback(host)) << host;
}

} // namespace
} // namespace troupe
