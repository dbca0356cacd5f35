#include "actors/client/transport/call_of.hpp"
#include "messages/cluster_condition.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>

namespace troupe::clients {
namespace {

TEST(wire_messages, transaction_equals_that_of_protobuf) {
  const std::string large(70'000, 'v');
  const auto txn =
    kv::txn{}
      .when(kv::value("a") != "", kv::version(kv::prefix("b")) > -1, kv::missing("c"),
            kv::mod_revision("d") < 300, kv::lease_of("e") == lease_id{-7})
      .then(kv::put{"f", large, {5}, true}, kv::get{"g", 2, true})
      .otherwise(kv::erase{"h", true}, kv::range{"i", 3, 0, true, true});
  const auto expected = test::parse<pb::TxnRequest>(R"(
    compare { key: 'a' target: VALUE result: NOT_EQUAL value: '' }
    compare { key: 'b' range_end: 'c' target: VERSION result: GREATER version: -1 }
    compare { key: 'c' target: CREATE create_revision: 0 }
    compare { key: 'd' target: MOD result: LESS mod_revision: 300 }
    compare { key: 'e' target: LEASE lease: -7 }
    success { request_put { key: 'f' lease: 5 prev_kv: true value: ')"
                                                    + large + R"(' } }
    success { request_range { key: 'g' revision: 2 serializable: true } }
    failure { request_delete_range { key: 'h' prev_kv: true } }
    failure { request_range { key: 'i' limit: 3 keys_only: true count_only: true } })");
  EXPECT_TRUE(wire::encode(wire::request_of(txn)) == expected.SerializeAsString());
}

TEST(wire_messages, guard_names_its_cluster) {
  const auto bytes = wire::encode(wire::txn_request{{kv::acquired{.cluster = {9}}.guard()}});
  EXPECT_TRUE(names_other_cluster(bytes, {8}));
  EXPECT_FALSE(names_other_cluster(bytes, {9}));
}

TEST(wire_messages, decode_skips_unknown_fields) {
  const auto bytes =
    test::parse<pb::StatusResponse>("dbSize: 3 leader: 4 raftIndex: 5 raftTerm: 6 errors: 'x'")
      .SerializeAsString();
  wire::status_response status;
  ASSERT_TRUE(wire::decode(bytes, status));
  EXPECT_EQ(status.leader, 4U);
  EXPECT_EQ(status.term, 6U);
}

TEST(wire_messages, decode_agrees_with_protobuf_on_damaged_input) {
  const auto whole = test::parse<pb::WatchResponse>(R"(
    header { cluster_id: 18446744073709551615 revision: 900 } watch_id: -1 fragment: true
    events { kv { key: 'a' value: 'b' create_revision: 1 mod_revision: 2 version: 3 lease: -4 } }
    events { type: DELETE kv { key: 'c' } prev_kv { key: 'c' value: 'd' } })")
                       .SerializeAsString();
  for (std::size_t size = 0; size <= whole.size(); ++size) {
    const auto part = whole.substr(0, size);
    wire::watch_response response;
    const bool is_valid = wire::decode(part, response);
    ASSERT_EQ(is_valid, pb::WatchResponse{}.ParseFromString(part)) << size;
    if (size == whole.size()) {
      EXPECT_EQ(wire::encode(response), whole);
    }
  }
}

} // namespace
} // namespace troupe::clients
