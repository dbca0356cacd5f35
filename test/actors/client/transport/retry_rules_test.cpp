#include "actors/client/transport/retry_rules.hpp"
#include "test/support/fake_transport.hpp"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

namespace troupe::clients {
namespace {

template <class Request>
std::string serialized(const std::string& text) {
  Request request;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
  return request.SerializeAsString();
}

TEST(retry_rules, txn_is_read_only_if_no_branch_writes) {
  const auto read_only = [](const std::string& text) {
    return is_read_only(rpc_method::kv_txn, serialized<pb::TxnRequest>(text));
  };
  EXPECT_TRUE(read_only("compare { key: 'a' } success { request_range { key: 'a' } }"));
  EXPECT_TRUE(read_only("failure { request_txn { success { request_range {} } } }"));
  EXPECT_FALSE(read_only("success { request_range {} } failure { request_put {} }"));
  EXPECT_FALSE(read_only("success { request_txn { failure { request_delete_range {} } } }"));
}

TEST(retry_rules, malformed_or_deep_txn_counts_as_a_write) {
  const auto valid = serialized<pb::TxnRequest>("success { request_range { key: 'a' } }");
  for (std::size_t size = 1; size < valid.size(); ++size)
    EXPECT_FALSE(is_read_only(rpc_method::kv_txn, valid.substr(0, size))) << size;
  EXPECT_FALSE(is_read_only(rpc_method::kv_txn, std::string(2, '\0')));
  pb::TxnRequest deep;
  auto* inner = &deep;
  for (int depth = 0; depth < 20; ++depth)
    inner = inner->add_success()->mutable_request_txn();
  EXPECT_FALSE(is_read_only(rpc_method::kv_txn, deep.SerializeAsString()));
}

TEST(retry_rules, serializable_reads_need_no_leader) {
  const std::string range = "key: 'a' limit: 3 serializable: true";
  const auto txn = "success { request_range { " + range + " } }";
  EXPECT_FALSE(needs_leader(rpc_method::kv_range, serialized<pb::RangeRequest>(range)));
  EXPECT_TRUE(needs_leader(rpc_method::kv_range, serialized<pb::RangeRequest>("limit: 3")));
  EXPECT_FALSE(needs_leader(rpc_method::kv_txn, serialized<pb::TxnRequest>(txn)));
  EXPECT_TRUE(needs_leader(rpc_method::kv_txn,
                           serialized<pb::TxnRequest>(txn + "failure { request_range {} }")));
  EXPECT_FALSE(needs_leader(rpc_method::cluster_member_list, ""));
  EXPECT_TRUE(needs_leader(rpc_method::cluster_member_list,
                           serialized<pb::MemberListRequest>("linearizable: true")));
}

TEST(retry_rules, error_of_a_step_in_a_lock_call_is_no_refusal) {
  auto status = fake::status_for(errc::no_leader);
  EXPECT_TRUE(is_refusal(rpc_method::lock_lock, status));
  status.code = grpc_code::unknown;
  EXPECT_FALSE(is_refusal(rpc_method::lock_lock, status));
  EXPECT_FALSE(is_refusal(rpc_method::election_campaign, status));
}

TEST(retry_rules, each_error_is_recognized_bare_and_wrapped) {
  for (int number = 0; number <= static_cast<int>(errc::invalid_quota); ++number) {
    const auto& row = status_of(static_cast<errc>(number));
    EXPECT_EQ(errc_of(row.text), row.error) << row.text;
    EXPECT_EQ(cause_of("rpc error: desc = " + std::string{row.text}), row.error) << row.text;
  }
  EXPECT_EQ(cause_of("mvcc: required revision has been compacted"), errc::compacted);
  EXPECT_EQ(cause_of("Sent message larger than max (9 vs. 5)"), errc::message_too_large);
}

TEST(retry_rules, wrapped_error_or_oversized_response_is_no_refusal) {
  for (const auto* message :
       {"relay: etcdserver: no leader", "Received message larger than max (9 vs. 5)"})
    EXPECT_FALSE(is_refusal(rpc_method::kv_put, {grpc_code::unavailable, message})) << message;
}

TEST(retry_rules, oversized_request_is_a_refusal) {
  EXPECT_TRUE(is_refusal(rpc_method::kv_put, {grpc_code::resource_exhausted,
                                              "grpc: received message larger than max (9 vs. 5)"}));
}

} // namespace
} // namespace troupe::clients
