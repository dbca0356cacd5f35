#include "actors/apply/feature_tracker.hpp"
#include "messages/bootstrap_record.hpp"
#include "messages/feature_level.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/storage_error.hpp"
#include "test/support/inline_applier.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::apply {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

constexpr features_v1 upgraded{supported_feature_level, {}};
constexpr features_v1 previous{minimum_feature_level, {}};
constexpr raft_status leading{.role = raft_role::leader, .term = {2}, .leader = {1}};

struct feature_tracker_test : testing::Test {
  feature_tracker_test() {
    configuration three;
    three.members = {{{1}, {}}, {{2}, {}}, {{3}, {.is_learner = true}}};
    tracker.on(three);
  }

  void announce(features_v1 second, features_v1 third) {
    tracker.on(peer_features{{{{2}, second}, {{3}, third}}});
  }

  feature_tracker tracker{{1}, {}};
};

TEST_F(feature_tracker_test, waits_for_every_member_including_learners) {
  tracker.on_applied({{2}, {2}}, minimum_feature_level);
  tracker.on(peer_features{{{{2}, upgraded}}});
  EXPECT_EQ(tracker.status().waiting_for, member_id{3}) << "not connected";
  EXPECT_FALSE(tracker.proposal(leading, {}));
  announce(previous, upgraded);
  EXPECT_EQ(tracker.status().waiting_for, member_id{2}) << "older release";
  EXPECT_FALSE(tracker.proposal(leading, {}));
  announce(upgraded, upgraded);
  EXPECT_EQ(tracker.proposal(leading, {}), encode_raise_feature_level(supported_feature_level));
}

TEST_F(feature_tracker_test, a_leader_reaches_the_floor_without_the_absent_members) {
  tracker.on_applied({{2}, {2}}, 0);
  EXPECT_EQ(tracker.proposal(leading, {}), encode_raise_feature_level(minimum_feature_level));
  announce(upgraded, upgraded);
  EXPECT_EQ(tracker.proposal(leading, {}), encode_raise_feature_level(supported_feature_level));
}

TEST_F(feature_tracker_test, a_follower_of_the_previous_release_proposes_the_floor_with_a_quorum) {
  constexpr raft_status following{.role = raft_role::follower, .term = {2}, .leader = {2}};
  configuration five;
  five.members = {{{1}, {}}, {{2}, {}}, {{3}, {}}, {{4}, {}}, {{5}, {}}};
  tracker.on(five);
  tracker.on_applied({{2}, {2}}, 0);
  tracker.on(peer_features{{{{2}, previous}}});
  EXPECT_FALSE(tracker.proposal(following, {})) << "the other three may be too old";
  announce(previous, previous);
  EXPECT_EQ(tracker.proposal(following, {}), encode_raise_feature_level(minimum_feature_level));
  tracker.on_applied({{2}, {3}}, minimum_feature_level);
  EXPECT_FALSE(tracker.proposal(following, time_point{1h}));
}

TEST_F(feature_tracker_test, only_a_current_leader_proposes_and_retries_until_applied) {
  announce(upgraded, upgraded);
  tracker.on_applied({{1}, {1}}, 0);
  EXPECT_FALSE(tracker.proposal(leading, {})) << "no entry of its term is applied";
  tracker.on_applied({{2}, {2}}, 0);
  EXPECT_FALSE(tracker.proposal({.role = raft_role::follower, .term = {2}, .leader = {2}}, {}));
  EXPECT_TRUE(tracker.proposal(leading, {}));
  EXPECT_FALSE(tracker.proposal(leading, time_point{999ms}));
  EXPECT_TRUE(tracker.proposal(leading, time_point{1s}));
  tracker.on_applied({{2}, {3}}, supported_feature_level);
  EXPECT_FALSE(tracker.proposal(leading, time_point{1h}));
}

TEST_F(feature_tracker_test, takes_the_bootstrap_id_from_the_configuration_and_never_from_a_peer) {
  tracker.on_applied({{2}, {9}}, 0);
  announce({supported_feature_level, make_bootstrap_id(5)}, upgraded);
  configuration members;
  members.removed = {{7}, {~std::uint64_t{0}}};
  tracker.on(members);
  EXPECT_FALSE(tracker.status().bootstrap);
  tracker.on(with_bootstrap_id(members, make_bootstrap_id(6)));
  EXPECT_EQ(tracker.status().bootstrap, make_bootstrap_id(6));
}

/// One member's state machine.
struct replica {
  /// @param awaited a client of this member waits for the response.
  apply_output apply(blob payload, bool awaited = false) {
    const auto index = store.applied().index + 1;
    if (awaited)
      core.await({{{index.value, {}, time_point::max()}}});
    const entry next{
      {{2}, index}, entry_kind::command, {{1}, {1}, index.value}, std::move(payload)};
    apply_output out;
    core.apply({&next, 1}, out);
    return out;
  }

  void fill(int keys, std::size_t value_bytes) {
    etcdserverpb::PutRequest put;
    put.set_value(std::string(value_bytes, 'v'));
    for (int i = 0; i < keys; ++i) {
      put.set_key("k" + std::to_string(1000 + i));
      apply(encode_command(command_kind::put, put.SerializeAsString()));
    }
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  test::inline_applier core{store, {{11}, {1}, {1}}};
};

TEST(feature_level, never_falls_and_an_unknown_one_stops_the_member) {
  replica one;
  one.apply(encode_raise_feature_level(1));
  one.apply(encode_raise_feature_level(0));
  EXPECT_EQ(one.core.feature_level(), 1U);
  EXPECT_THROW(one.apply(encode_raise_feature_level(supported_feature_level + 1)),
               storage::storage_error);
}

template <class Request>
void cover_all_keys(Request& request) {
  request.set_key("k");
  request.set_range_end("l");
}

/// Puts "written" after so many comparisons and ranges over all keys.
etcdserverpb::TxnRequest txn_of(int compares, int ranges) {
  etcdserverpb::TxnRequest request;
  request.add_success()->mutable_request_put()->set_key("written");
  for (int i = 0; i < compares; ++i) {
    auto& compare = *request.add_compare();
    cover_all_keys(compare);
    compare.set_result(etcdserverpb::Compare::GREATER);
  }
  for (int i = 0; i < ranges; ++i)
    cover_all_keys(*request.add_success()->mutable_request_range());
  return request;
}

/// Applies it on the proposing member and on another one, each with 100 keys of 15 bytes.
/// Returns the error text, or nothing if the transaction wrote.
std::string refusal_of(const etcdserverpb::TxnRequest& request, txn_read_limit limit) {
  replica proposer;
  replica other;
  proposer.fill(100, 10);
  other.fill(100, 10);
  const auto payload = encode_limited_txn(limit, request.SerializeAsString());
  const auto answer = proposer.apply(payload, true).answers.at(0);
  other.apply(payload);
  EXPECT_EQ(proposer.store.digest(), other.store.digest());
  EXPECT_EQ(proposer.store.revision(), answer.error == errc::none ? 102 : 101);
  EXPECT_THAT(answer.error, testing::AnyOf(errc::none, errc::request_too_large));
  return answer.detail;
}

TEST(txn_read_limit, counts_the_keys_of_comparisons_and_ranges_alike_on_every_member) {
  EXPECT_EQ(refusal_of(txn_of(2, 1), {.keys = 300}), "");
  EXPECT_THAT(refusal_of(txn_of(2, 1), {.keys = 299}), HasSubstr("299 keys (--max-txn-read-keys)"));
  EXPECT_THAT(refusal_of(txn_of(3, 0), {.keys = 299}), HasSubstr("--max-txn-read-keys"));
  EXPECT_EQ(refusal_of(txn_of(100, 20), {}), "") << "0 is no limit";
}

TEST(txn_read_limit, counts_bytes) {
  EXPECT_EQ(refusal_of(txn_of(1, 1), {.bytes = 3000}), "");
  EXPECT_THAT(refusal_of(txn_of(1, 1), {.bytes = 2999}), HasSubstr("--max-txn-read-bytes"));
}

TEST(txn_read_limit, charges_a_revision_comparison_with_the_value_that_it_does_not_read) {
  auto request = txn_of(0, 0);
  request.add_compare()->set_key("missing");
  for (const auto* key : {"k1000", "k1001"}) {
    auto& compare = *request.add_compare();
    compare.set_key(key);
    compare.set_target(etcdserverpb::Compare::MOD);
    compare.set_result(etcdserverpb::Compare::GREATER);
  }
  EXPECT_EQ(refusal_of(request, {.keys = 2, .bytes = 30}), "");
  EXPECT_THAT(refusal_of(request, {.keys = 1}), HasSubstr("--max-txn-read-keys"));
  EXPECT_THAT(refusal_of(request, {.bytes = 29}), HasSubstr("--max-txn-read-bytes"));
}

TEST(txn_read_limit, covers_nested_transactions_counts_and_the_transactions_own_puts) {
  etcdserverpb::TxnRequest nested;
  *nested.add_success()->mutable_request_txn() = txn_of(3, 0);
  EXPECT_THAT(refusal_of(nested, {.keys = 299}), HasSubstr("--max-txn-read-keys"));

  auto counts = txn_of(0, 3);
  for (int i = 1; i <= 3; ++i)
    counts.mutable_success(i)->mutable_request_range()->set_count_only(true);
  EXPECT_THAT(refusal_of(counts, {.keys = 299}), HasSubstr("--max-txn-read-keys"));

  auto own = txn_of(0, 0);
  for (int i = 0; i < 11; ++i)
    own.add_success()->mutable_request_range()->set_key("written");
  EXPECT_THAT(refusal_of(own, {.keys = 10}), HasSubstr("--max-txn-read-keys"));
}

TEST(txn_read_limit, charges_a_limited_range_with_the_bytes_up_to_its_limit) {
  auto request = txn_of(0, 1);
  request.mutable_success(1)->mutable_request_range()->set_limit(1);
  EXPECT_EQ(refusal_of(request, {.bytes = 30}), "");
}

TEST(txn_read_limit, leaves_deletes_and_untaken_branches_out) {
  auto request = txn_of(0, 0);
  cover_all_keys(*request.add_success()->mutable_request_delete_range());
  cover_all_keys(*request.add_failure()->mutable_request_range());
  EXPECT_EQ(refusal_of(request, {.keys = 1}), "");
}

TEST(max_response_bytes, refuses_the_response_and_applies_the_write) {
  replica one;
  one.fill(100, 1000);
  one.core.machine.limit_responses(150'000);
  const auto apply = [&](command_kind kind, const google::protobuf::MessageLite& request) {
    return one.apply(encode_command(kind, request.SerializeAsString()), true).answers.at(0);
  };
  EXPECT_EQ(apply(command_kind::txn, txn_of(0, 1)).error, errc::none);
  const auto refused = apply(command_kind::txn, txn_of(0, 2));
  EXPECT_EQ(refused.error, errc::message_too_large);
  EXPECT_THAT(refused.detail, HasSubstr("--max-response-bytes=150000"));
  EXPECT_EQ(one.store.revision(), 103);

  // Ranges behind the delete return nothing, whatever they would have found before it.
  one.core.machine.limit_responses(1000);
  etcdserverpb::TxnRequest clears;
  cover_all_keys(*clears.add_success()->mutable_request_delete_range());
  cover_all_keys(*clears.add_success()->mutable_request_range());
  EXPECT_EQ(apply(command_kind::txn, clears).error, errc::none);

  one.fill(100, 1000);
  etcdserverpb::DeleteRangeRequest all;
  cover_all_keys(all);
  all.set_prev_kv(true);
  EXPECT_EQ(apply(command_kind::delete_range, all).error, errc::message_too_large);
  EXPECT_EQ(one.store.keys(), 1);
}

} // namespace
} // namespace troupe::apply
