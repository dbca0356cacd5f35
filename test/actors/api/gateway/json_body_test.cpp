#include "actors/api/gateway/json_body.hpp"
#include "actors/api/gateway/transcoder.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <random>
#include <string>
#include <vector>

namespace troupe::gateway {
namespace {

/// Fills every field of the KV responses at random, often with its default.
class random_responses {
public:
  explicit random_responses(unsigned seed) : random_(seed) {}

  void fill(etcdserverpb::TxnResponse& response, int depth) {
    if (below(4) > 0)
      fill(*response.mutable_header());
    response.set_succeeded(below(2) == 0);
    for (auto ops = below(5); ops > 0; --ops)
      fill(*response.add_responses(), depth);
  }

  std::size_t below(std::size_t limit) {
    return random_() % limit;
  }

private:
  void fill(etcdserverpb::ResponseOp& op, int depth) {
    switch (below(depth > 0 ? 4 : 3)) {
    case 0:
      for (auto keys = below(4); keys > 0; --keys)
        fill(*op.mutable_response_range()->add_kvs());
      op.mutable_response_range()->set_more(below(2) == 0);
      op.mutable_response_range()->set_count(number());
      break;
    case 1:
      fill(*op.mutable_response_put()->mutable_prev_kv());
      break;
    case 2:
      op.mutable_response_delete_range()->set_deleted(number());
      for (auto keys = below(3); keys > 0; --keys)
        fill(*op.mutable_response_delete_range()->add_prev_kvs());
      break;
    default:
      fill(*op.mutable_response_txn(), depth - 1);
    }
  }

  void fill(etcdserverpb::ResponseHeader& header) {
    header.set_cluster_id(static_cast<std::uint64_t>(number()));
    header.set_revision(number());
  }

  void fill(mvccpb::KeyValue& kv) {
    kv.set_key(bytes());
    kv.set_mod_revision(number());
    kv.set_value(bytes());
    kv.set_lease(number());
  }

  std::int64_t number() {
    const std::int64_t choices[] = {0, 1, -1, INT64_MIN, INT64_MAX, 300};
    return choices[below(std::size(choices))];
  }

  /// Short, or about as long as one or two steps of the encoder.
  std::string bytes() {
    std::string result(below(8) > 0 ? below(5) : 12'288 * (1 + below(2)) - 2 + below(5), '\0');
    std::ranges::generate(result, [this] { return static_cast<char>(random_()); });
    return result;
  }

  std::mt19937 random_;
};

TEST(json_body, equals_the_json_of_protobuf_however_it_is_cut) {
  const transcoder reference;
  for (unsigned seed = 0; seed < 300; ++seed) {
    random_responses random{seed};
    etcdserverpb::TxnResponse response;
    random.fill(response, 2);
    const auto message = response.SerializeAsString();
    const auto body = make_json_body(*etcdserverpb::TxnResponse::descriptor(), blob{message});
    ASSERT_TRUE(body) << seed;
    std::vector<char> text;
    while (text.size() < body->size())
      body->generate(text,
                     std::min(random.below(seed % 2 ? 9 : 40'000), body->size() - text.size()));
    ASSERT_EQ(std::string(text.begin(), text.end()), reference.answer(rpc_method::kv_txn, message))
      << seed;
  }
}

TEST(json_body, declines_other_field_types) {
  etcdserverpb::StatusResponse with_string;
  with_string.set_version("3.6");
  EXPECT_FALSE(make_json_body(*etcdserverpb::StatusResponse::descriptor(),
                              blob{with_string.SerializeAsString()}));
  etcdserverpb::AlarmResponse with_enum;
  with_enum.add_alarms()->set_alarm(etcdserverpb::NOSPACE);
  EXPECT_FALSE(make_json_body(*etcdserverpb::AlarmResponse::descriptor(),
                              blob{with_enum.SerializeAsString()}));
}

TEST(json_body, declines_malformed_messages) {
  // A lone tag, a length beyond the end, an unknown field, a wrong wire type, an endless varint.
  for (const auto* bytes : {"\x12", "\x12\x05\x0a", "\x78\x01", "\x10\x01", "\x20\x80\x80"})
    EXPECT_FALSE(
      make_json_body(*etcdserverpb::RangeResponse::descriptor(), blob{std::string{bytes}}));
}

} // namespace
} // namespace troupe::gateway
