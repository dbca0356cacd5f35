#include "storage/requests/key_value_message.hpp"
#include "storage/requests/range_encoder.hpp"

#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace troupe::read {
namespace {

/// Builds a response in both ways. Returns the encoder's bytes, and protobuf's.
std::pair<blob, std::string> encode_both(range_encoder& encoder, std::int64_t keys,
                                         std::size_t value_bytes, bool with_values) {
  etcdserverpb::RangeResponse rest;
  rest.mutable_header()->set_cluster_id(UINT64_MAX);
  rest.mutable_header()->set_member_id(UINT64_MAX);
  rest.mutable_header()->set_revision(INT64_MAX);
  rest.mutable_header()->set_raft_term(keys % 2 == 0 ? 0 : UINT64_MAX);
  rest.set_more(keys % 2 == 1);
  rest.set_count(keys);
  auto whole = rest;
  for (std::int64_t i = 0; i < keys; ++i) {
    const auto key = std::to_string(i);
    const std::string value(value_bytes, static_cast<char>(i));
    const mvcc::key_value_view kv{key, value, i, i << 20, i % 3, {1 - i}};
    encoder.add(kv, with_values);
    assign(*whole.add_kvs(), kv, with_values);
  }
  return {encoder.finish(rest), whole.SerializeAsString()};
}

TEST(range_encoder, writes_the_bytes_of_protobuf) {
  range_encoder encoder;
  for (const auto keys : {0, 1, 200})
    for (const std::size_t value_bytes : {0U, 1U, 127U, 128U, 16'384U})
      for (const bool with_values : {true, false}) {
        const auto [encoded, expected] = encode_both(encoder, keys, value_bytes, with_values);
        EXPECT_TRUE(encoded.view() == expected) << keys << " keys of " << value_bytes << " bytes";
      }
}

TEST(range_encoder, responses_stay_intact_while_the_buffer_grows_and_is_reused) {
  range_encoder encoder;
  std::vector<std::pair<blob, std::string>> responses;
  for (const auto keys : {3, 17, 2, 5})
    responses.push_back(encode_both(encoder, keys, range_encoder::kept_bytes / 4, true));
  for (const auto& [encoded, expected] : responses)
    EXPECT_TRUE(encoded.view() == expected) << expected.size();
}

TEST(range_encoder, clear_drops_the_added_keys) {
  range_encoder encoder;
  for (const auto size : {std::size_t{1}, 2 * range_encoder::kept_bytes}) {
    const std::string value(size, 'v');
    encoder.add({.key = "dropped", .value = value}, true);
    encoder.clear();
    EXPECT_EQ(encoder.keys(), 0);
    const auto [encoded, expected] = encode_both(encoder, 1, 1, true);
    EXPECT_EQ(encoded.view(), expected);
  }
}

} // namespace
} // namespace troupe::read
