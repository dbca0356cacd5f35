#include "actors/runtime/text/kubernetes_value.hpp"
#include "storage/fs/crc32c.hpp"
#include "test/support/kubernetes_objects.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>
#include <string>

namespace troupe::kubernetes {
namespace {

using test::bytes_field;
using test::kubernetes_object;
using test::pair_field;
using testing::HasSubstr;
using testing::Not;

void expect_decoded(const std::string& value, const std::string& expected) {
  EXPECT_EQ(nlohmann::json::parse(decode_value(value, false).json),
            nlohmann::json::parse(expected));
}

TEST(kubernetes_value, shows_metadata_by_name_and_the_rest_by_number) {
  const auto metadata = bytes_field(1, "web") + bytes_field(2, "") + bytes_field(8, "\x08\x3d")
                        + pair_field(11, "app", "shop");
  // "hi" is also a valid message.
  const auto spec = pair_field(2, "hi", "a\nb") + pair_field(2, "\xff", "") + "\x18\x05";
  expect_decoded(kubernetes_object("Pod", bytes_field(1, metadata) + bytes_field(2, spec)), R"({
    "apiVersion": "v1", "kind": "Pod",
    "metadata": {"name": "web", "creationTimestamp": "1970-01-01T00:01:01Z",
                 "labels": {"app": "shop"}},
    "2": {"2": [{"1": "hi", "2": "a\nb"}, {"1": {"base64": "/w=="}}], "3": 5}})");
}

TEST(kubernetes_value, hides_data_and_annotations_of_a_secret_until_asked) {
  const std::string as_json = R"({"apiVersion": "v1", "kind": "Secret", "type": "Opaque",
    "metadata": {"name": "db", "annotations": {"applied": "hunter2"}},
    "data": {"password": "hunter2"}})";
  for (const auto& value : {test::kubernetes_secret("hunter2"), as_json}) {
    expect_decoded(value, R"-({"apiVersion": "v1", "kind": "Secret", "type": "Opaque",
      "metadata": {"name": "db", "annotations": {"applied": "(hidden)"}},
      "data": {"password": "(hidden)"}})-");
    const auto shown = decode_value(value, true);
    EXPECT_TRUE(shown.secret);
    EXPECT_EQ(nlohmann::json::parse(shown.json), nlohmann::json::parse(as_json));
  }
}

TEST(kubernetes_value, hides_a_malformed_secret) {
  const auto whole = test::kubernetes_secret("hunter2");
  for (const auto& value :
       {whole.substr(0, whole.size() - 1), kubernetes_object("Secret", "hunter2"),
        kubernetes_object("Secret", bytes_field(1, "hunter2\xff"))}) {
    const auto json = decode_value(value, false).json;
    EXPECT_THAT(json, HasSubstr("(hidden)"));
    EXPECT_THAT(json, Not(HasSubstr("hunter2")));
  }
}

std::string compressed(char method, const std::string& body) {
  const auto head = std::string{"\0k8s", 4} + method;
  const auto covered = head + body;
  const auto crc = storage::crc32c(std::as_bytes(std::span{covered}));
  return head + std::string{reinterpret_cast<const char*>(&crc), sizeof crc} + body;
}

TEST(kubernetes_value, reads_a_compressed_value_and_hides_a_damaged_one) {
  const auto secret = test::kubernetes_secret("hunter2");
  EXPECT_EQ(decode_value(compressed(0, secret), false).json, decode_value(secret, false).json);
  const std::string deflated{"\xab\x56\x4a\x54\xb2\x52\xaa\xc0\x02\x94\x6a\x01", 12};
  const auto value = compressed(1, "\x1c" + deflated);
  expect_decoded(value, R"({"a": "xxxxxxxxxxxxxxxxxxxx"})");
  for (const auto& damaged :
       {value.substr(0, 6), value + 'x', compressed(2, secret), compressed(0, "hunter2"),
        compressed(1, "\x1b" + deflated), compressed(1, "\x1d" + deflated),
        compressed(1, "\xff\xff\xff\xff\x7f" + deflated)})
    expect_decoded(damaged, R"-({"undecoded": "(hidden)"})-");
}

TEST(kubernetes_value, names_the_provider_of_an_encrypted_value) {
  expect_decoded(
    "k8s:enc:aescbc:v1:key1:\xff:\xfe",
    R"({"encrypted": {"provider": "aescbc", "version": "v1", "name": "key1", "bytes": 3}})");
}

TEST(kubernetes_value, leaves_other_values_alone) {
  for (const auto* value : {"", "k8s", "k8s:enc:x", R"({"kind": "Widget", "of": "Secret"})"})
    EXPECT_EQ(decode_value(value, false).json, "") << value;
}

TEST(kubernetes_value, bounds_nesting_and_fields) {
  std::string nested = "x";
  for (int i = 0; i < 2000; ++i)
    nested = bytes_field(2, nested);
  const auto deep_json =
    R"({"kind": "Secret", "type": )" + std::string(100'000, '[') + std::string(100'000, ']') + "}";
  for (const auto& value : {kubernetes_object("Pod", nested),
                            kubernetes_object("Pod", std::string(200'000, '\x10')), deep_json})
    EXPECT_LT(decode_value(value, false).json.size(), 2 * value.size());
}

} // namespace
} // namespace troupe::kubernetes
