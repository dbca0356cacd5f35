#include "storage/requests/kv_checks.hpp"
#include "storage/requests/request_parser.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>
#include <string>

namespace troupe::service {
namespace {

using etcdserverpb::PutRequest;
using etcdserverpb::TxnRequest;

std::string varint(std::uint64_t value) {
  std::string bytes;
  for (; value > 0x7f; value >>= 7)
    bytes.push_back(static_cast<char>((value & 0x7f) | 0x80));
  bytes.push_back(static_cast<char>(value));
  return bytes;
}

std::string tag(std::uint64_t field, unsigned kind) {
  return varint(field << 3 | kind);
}

template <class Message>
errc fault(const std::string& bytes) {
  Message message;
  return parse(message, bytes).error;
}

const std::string key_k{"\x0a\x01k"};

TEST(request_parser, takes_what_protobuf_writes) {
  auto request = test::parse<TxnRequest>(R"(
    compare { key: "a" target: VALUE value: "v" range_end: "b" }
    success { request_range { key: "a" limit: -1 sort_order: DESCEND serializable: true } }
    success { request_txn { failure { request_put { key: "b" lease: -7 } } } })");
  TxnRequest received;
  EXPECT_EQ(parse(received, request.SerializeAsString()).error, errc::none);
  EXPECT_EQ(received.DebugString(), request.DebugString());
  EXPECT_EQ(fault<PutRequest>(""), errc::none);
}

TEST(request_parser, cut_anywhere_it_ends_too_early_or_is_shorter) {
  auto whole = test::parse<PutRequest>(R"(key: "key" value: "value" lease: 300 prev_kv: true)")
                 .SerializeAsString();
  int accepted = 0;
  for (std::size_t size = 0; size <= whole.size(); ++size)
    accepted += fault<PutRequest>(whole.substr(0, size)) == errc::none ? 1 : 0;
  EXPECT_EQ(accepted, 5) << "behind each of four fields, and nothing";
}

TEST(request_parser, refuses_bad_numbers_lengths_and_tags) {
  const std::string endless(10, '\xff');
  for (const auto& rest : {tag(3, 0) + endless, tag(99, 0) + endless + "\x01", endless + "\xff",
                           tag(2, 2) + varint(UINT64_MAX), tag(2, 2) + "\x7f",
                           std::string("\0\1", 2), tag(99, 3), tag(99, 4), tag(99, 6), tag(3, 7)})
    EXPECT_EQ(fault<PutRequest>(key_k + rest), errc::malformed_message)
      << testing::PrintToString(rest);
  EXPECT_EQ(fault<TxnRequest>(tag(2, 2) + "\x02" + tag(2, 2) + "\x05" + std::string(9, 'x')),
            errc::malformed_message)
    << "a nested length ends with its parent's";
}

TEST(request_parser, skips_unknown_fields_and_those_of_another_wire_type) {
  for (const auto& rest : {tag(99, 2) + "\x03" + "abc",
                           tag(99, 3) + tag(1, 0) + "\x01" + tag(99, 4), tag(1, 5) + "abcd"}) {
    PutRequest request;
    EXPECT_EQ(parse(request, key_k + rest).error, errc::none);
    EXPECT_EQ(request.key(), "k");
  }
}

/// A put in `levels` transactions in one another; as bytes, because the message itself would be
/// too deep to be written.
std::string nested(int levels) {
  auto field = [](int number, const std::string& content) {
    return tag(number, 2) + varint(content.size()) + content;
  };
  auto bytes = field(2, field(2, key_k));
  for (int i = 0; i < levels; ++i)
    bytes = field(2, field(4, bytes));
  return bytes;
}

TEST(request_parser, transactions_nest_as_deep_as_their_operations_allow) {
  TxnRequest received;
  auto accepted = nested(127);
  ASSERT_EQ(parse(received, accepted).error, errc::none);
  EXPECT_EQ(check(received), errc::none);
  EXPECT_EQ(received.SerializeAsString(), accepted);
  EXPECT_TRUE(parse_accepted(received, accepted));

  ASSERT_EQ(parse(received, nested(128)).error, errc::none);
  EXPECT_EQ(check(received), errc::too_many_ops);
  EXPECT_EQ(parse(received, nested(10'000)).error, errc::too_many_ops);
}

} // namespace
} // namespace troupe::service
