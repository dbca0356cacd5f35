// Batches of reads, on the real store.

#include "actors/read/read_core.hpp"
#include "messages/rpc_table.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/requests/alarms.hpp"
#include "storage/requests/downgrade.hpp"
#include "storage/requests/range_query.hpp"
#include "storage/v2/tree.hpp"
#include "test/actors/read/read_core_fixture.hpp"
#include "test/support/auth_fixture.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <numeric>
#include <string>
#include <vector>

namespace troupe::read {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::UnorderedElementsAre;

const std::string large(read_core::portion_bytes * 6 / 10, 'x');

TEST_F(read_core_test, many_large_answers_leave_in_portions) {
  put("a", large);
  read({get("a"), get("a"), get("a"), get("a"), get("a")});
  EXPECT_THAT(portion_sizes(), ElementsAre(2, 2, 1));
}

TEST_F(read_core_test, answers_every_read_of_the_rpc_table) {
  put("a", "value");
  for (int i = 0; i < static_cast<int>(rpc_method::end_of_methods); ++i) {
    const auto& rule = rule_of(static_cast<rpc_method>(i));
    if (!is_read_path(rule.path) && rule.path != rpc_path::either
        && rule.path != rpc_path::local_read)
      continue;
    SCOPED_TRACE(rule.name);
    auto call = get("a");
    call.method = rule.method;
    if (rule.key != rpc_key::key_in_1)
      call.body = {};
    portions.clear();
    EXPECT_NO_THROW(read({call}));
    while (core.hashing())
      portions.push_back(core.hash_on(now));
    const auto sizes = portion_sizes();
    EXPECT_EQ(std::reduce(sizes.begin(), sizes.end()), 1U);
  }
}

read_call v2_call(const std::string& request) {
  return {.method = rpc_method::v2_read,
          .body = blob{test::parse<v2::Request>(request).SerializeAsString()}};
}

TEST_F(read_core_test, leaves_a_long_v2_listing_to_the_next_reader) {
  v2::tree keys{store};
  for (int i = 0; i < 3; ++i)
    keys.apply(test::parse<v2::Request>("op: CREATE_IN_ORDER path: '/queue'"));
  commit();
  core.leave_long_reads({.keys = 2});
  read({v2_call("path: '/queue'"), v2_call("path: '/'")});
  EXPECT_EQ(core.take_long().size(), 1U);
  ASSERT_THAT(portion_sizes(), ElementsAre(1));
  v2::Result root;
  ASSERT_TRUE(root.ParseFromString(std::string{portions[0][0].message.view()}));
  EXPECT_EQ(root.event().node().nodes(0).key(), "/queue");
  EXPECT_EQ(root.index(), 3U);
  EXPECT_EQ(root.raft_term(), 4U);
}

TEST_F(read_core_test, checks_the_role_of_a_v2_caller) {
  test::memory_auth users;
  users.enable();
  const auto shared = std::make_shared<auth::shared_auth_state>();
  shared->set(users.users.take_update().value().state);
  core.check_callers(shared);
  auto call = v2_call("path: '/'");
  call.sender = std::make_shared<const caller>(test::certificate_of("alice"));
  read({call});
  EXPECT_EQ(portions.at(0).at(0).error, errc::permission_denied);
}

TEST_F(read_core_test, lists_are_encoded_as_protobuf_would_encode_them) {
  for (const auto* key : {"a", "b", "c", "d"})
    put(key, key[0] == 'c' ? "" : "value", {key[0] == 'b' ? -7 : 0});
  for (const auto* options :
       {"", "limit: 2", "limit: 4", "keys_only: true", "min_mod_revision: 3 limit: 1",
        "max_create_revision: 1", "revision: 3", "count_only: true", "sort_order: DESCEND",
        "sort_order: ASCEND limit: 3"}) {
    const auto request = "key: 'a' range_end: 'z' " + std::string{options};
    etcdserverpb::RangeResponse expected;
    answer_room room;
    ASSERT_EQ(
      evaluate(*store.snapshot(), test::parse<etcdserverpb::RangeRequest>(request), expected, room),
      errc::none);
    expected.mutable_header()->set_cluster_id(9);
    expected.mutable_header()->set_member_id(1);
    expected.mutable_header()->set_raft_term(4);
    read({range_call(request)});
    EXPECT_EQ(portions.back().at(0).message.view(), expected.SerializeAsString()) << options;
  }
}

TEST_F(read_core_test, the_response_limit_counts_the_encoding_of_a_list) {
  put("a", std::string(1'000, 'v'));
  core.limit_requests({.response_bytes = 1'010});
  read({range_call("key: 'a' range_end: 'z'"), range_call("key: 'b' range_end: 'z'")});
  EXPECT_EQ(portions.at(0).at(0).error, errc::message_too_large);
  EXPECT_LT(portions.at(0).at(1).message.size(), 20U);
}

TEST_F(read_core_test, call_out_of_time_costs_no_read) {
  put("a", "old");
  read({get("a", 0, now), get("a", 0, now + 1ns)});
  EXPECT_THAT(answers(), ElementsAre("deadline exceeded", "old @2"));
}

TEST_F(read_core_test, reads_of_many_keys_are_left_to_another_reader) {
  for (const auto* key : {"a", "b", "c"})
    put(key, "value");
  etcdserverpb::RangeRequest all;
  all.set_key("a");
  all.set_range_end("z");
  etcdserverpb::TxnRequest txn;
  *txn.add_success()->mutable_request_range() = all;
  const std::vector<read_call> lists{
    {{.stream = 50}, rpc_method::kv_range, blob{all.SerializeAsString()}, time_point::max()},
    {{.stream = 51}, rpc_method::kv_txn, blob{txn.SerializeAsString()}, time_point::max()}};
  core.leave_long_reads({.keys = 3});
  read({lists[0], lists[1]});
  EXPECT_THAT(portion_sizes(), ElementsAre(2));
  EXPECT_TRUE(core.take_long().empty());
  core.leave_long_reads({.keys = 2});
  portions.clear();
  read({lists[0], get("a"), lists[1]});
  EXPECT_THAT(answers(), ElementsAre("value @4"));
  const auto left = core.take_long();
  ASSERT_EQ(left.size(), 2u);
  EXPECT_EQ(left[0].call, lists[0].call);
  EXPECT_EQ(left[1].call, lists[1].call);
  EXPECT_TRUE(core.take_long().empty());
}

TEST_F(read_core_test, reads_of_large_values_are_left_too) {
  put("a", std::string(100, 'x'));
  etcdserverpb::RangeRequest all;
  all.set_key("a");
  all.set_range_end("b");
  const read_call list{
    {.stream = 50}, rpc_method::kv_range, blob{all.SerializeAsString()}, time_point::max()};
  core.leave_long_reads({.bytes = 101});
  read({list});
  EXPECT_TRUE(core.take_long().empty());
  core.leave_long_reads({.bytes = 100});
  read({list});
  EXPECT_EQ(core.take_long().size(), 1u);
}

/// What comes behind long lists must not wait for them for nothing.
TEST_F(read_core_test, time_runs_out_while_a_batch_is_read) {
  put("a", large);
  read({get("a"), get("a"), get("a", 0, now + 1ns)}, [&] { now += 1ns; });
  EXPECT_EQ(answers().back(), "deadline exceeded");
}

TEST_F(read_core_test, a_compaction_during_a_batch_removes_only_older_revisions) {
  put("a", large);
  put("b", "old");
  read({get("a"), get("a"), get("a", 2), get("b")}, [&] {
    put("b", "newer");
    compact();
  });
  EXPECT_THAT(answers(), ElementsAre("xxxxx @3", "xxxxx @3", "compacted", "old @3"));
}

struct stream_compaction_test : read_core_test {
  /// Opens a stream of three parts, and compacts its revision.
  stream_compaction_test() {
    for (const auto* key : {"a", "b", "c"})
      put(key, large);
    const auto request = test::parse<etcdserverpb::RangeRequest>("key: 'a' range_end: 'z'");
    read({{.method = rpc_method::kv_range_stream, .body = blob{request.SerializeAsString()}}});
    put("c", "newer");
    compact();
  }

  rpc_answer next_part() {
    return core.on(read_stream_event{}, now).at(0);
  }
};

TEST_F(stream_compaction_test, a_stream_completes_at_its_revision) {
  EXPECT_EQ(next_part().error, errc::none);
  const auto last = next_part();
  EXPECT_TRUE(last.ends);
  EXPECT_GT(last.message.size(), large.size());
  EXPECT_TRUE(store.history_to_remove());
}

TEST_F(stream_compaction_test, a_stream_delays_the_removal_of_history_for_a_limited_time) {
  EXPECT_TRUE(core.on_tick(now).empty());
  EXPECT_EQ(next_part().error, errc::none);
  EXPECT_TRUE(core.on_tick(now + 4min).empty());
  EXPECT_FALSE(store.history_to_remove());
  EXPECT_EQ(core.on_tick(now + 5min).at(0).error, errc::timeout);
  EXPECT_TRUE(store.history_to_remove());
}

TEST_F(read_core_test, snapshot_of_before_is_good_while_nothing_is_taken_away) {
  put("a", large);
  put("b", "old");
  read({get("a"), get("a"), get("b")}, [&] { put("b", "newer"); });
  EXPECT_THAT(answers(), ElementsAre("xxxxx @3", "xxxxx @3", "old @3"));
}

TEST_F(read_core_test, keys_of_a_lease_complete_the_managers_answer) {
  put("a", "1", {5});
  put("b", "1", {6});
  put("c", "1", {5});
  etcdserverpb::LeaseTimeToLiveResponse begun;
  begun.set_id(5);
  begun.set_ttl(9);
  begun.set_grantedttl(10);
  read({{{.stream = 1}, rpc_method::lease_time_to_live, blob{begun.SerializeAsString()}}});
  etcdserverpb::LeaseTimeToLiveResponse answer;
  ASSERT_TRUE(answer.ParseFromString(std::string{portions.at(0).at(0).message.view()}));
  EXPECT_EQ(answer.ttl(), 9);
  EXPECT_EQ(answer.grantedttl(), 10);
  EXPECT_THAT(answer.keys(), UnorderedElementsAre("a", "c"));
  EXPECT_EQ(answer.header().revision(), 4);
  EXPECT_EQ(answer.header().raft_term(), 4u);
}

/// Hashes, slice by slice.
struct hash_test : read_core_test {
  read_call hash(std::int64_t revision = 0) {
    etcdserverpb::HashKVRequest request;
    request.set_revision(revision);
    return {
      {.stream = ++stream}, rpc_method::maintenance_hash_kv, blob{request.SerializeAsString()}};
  }

  std::vector<rpc_answer> hash_all() {
    std::vector<rpc_answer> all;
    while (core.hashing())
      for (auto& answer : core.hash_on(now))
        all.push_back(std::move(answer));
    return all;
  }

  etcdserverpb::HashKVResponse hashed(std::int64_t revision = 0) {
    read({hash(revision)});
    auto answers = hash_all();
    etcdserverpb::HashKVResponse response;
    EXPECT_EQ(answers.size(), 1u);
    EXPECT_EQ(answers.at(0).error, errc::none);
    EXPECT_TRUE(response.ParseFromString(std::string{answers.at(0).message.view()}));
    return response;
  }

  errc failure(std::int64_t revision) {
    read({hash(revision)});
    return hash_all().at(0).error;
  }
};

TEST_F(hash_test, names_its_revisions) {
  put("a", "1");
  put("a", "2");
  auto newest = hashed();
  EXPECT_EQ(newest.hash_revision(), 3);
  EXPECT_EQ(newest.compact_revision(), -1);
  EXPECT_EQ(newest.header().revision(), 3);
  EXPECT_EQ(newest.header().member_id(), 1u);
  EXPECT_EQ(newest.header().raft_term(), 4u);
  auto older = hashed(2);
  EXPECT_EQ(older.hash_revision(), 2);
  EXPECT_EQ(older.header().revision(), 3);
  EXPECT_NE(older.hash(), newest.hash());
  EXPECT_EQ(hashed(3).hash(), newest.hash());
  EXPECT_EQ(failure(4), errc::future_revision);
}

TEST_F(hash_test, stays_the_same_whatever_was_compacted) {
  for (int i = 0; i < 10; ++i)
    put("k" + std::to_string(i % 3), std::to_string(i));
  auto before = hashed(8);
  compact();
  EXPECT_EQ(failure(8), errc::compacted);
  EXPECT_EQ(hashed(11).compact_revision(), 11);
  put("k0", "x");
  EXPECT_EQ(hashed(11).hash(), hashed(11).hash());
  EXPECT_NE(hashed(12).hash(), hashed(11).hash());
  EXPECT_NE(before.hash(), hashed(11).hash());
}

TEST_F(hash_test, leaves_others_their_turn_and_keeps_its_revision) {
  for (std::size_t i = 0; i < hash_queue::slice_records + 1; ++i) {
    auto txn = store.begin();
    txn->put("k" + std::to_string(i), "v", {}, false);
  }
  commit();
  read({hash(), get("k1")});
  EXPECT_THAT(answers(), ElementsAre("v @10002")) << "did not wait";
  auto revision = store.revision();
  EXPECT_TRUE(core.hash_on(now).empty());
  put("k1", "newer");
  compact();
  auto answer = hash_all();
  etcdserverpb::HashKVResponse response;
  ASSERT_TRUE(response.ParseFromString(std::string{answer.at(0).message.view()}));
  EXPECT_EQ(response.hash_revision(), revision);
}

TEST_F(hash_test, is_given_up_with_its_client_and_bounded) {
  put("a", "1");
  std::vector<read_call> calls;
  for (std::size_t i = 0; i < hash_queue::max_calls + 1; ++i)
    calls.push_back(hash());
  calls[1].deadline = now + 1ns;
  read(calls);
  ASSERT_EQ(portions.at(0).size(), 1u);
  EXPECT_EQ(portions[0][0].error, errc::too_many_requests);
  core.on(read_stream_event{calls[0].call, true}, now);
  now += 1ns;
  auto answers = hash_all();
  EXPECT_EQ(answers.size(), hash_queue::max_calls - 1);
  EXPECT_EQ(answers[0].error, errc::deadline_exceeded);
  EXPECT_EQ(answers[1].error, errc::none);
}

TEST_F(hash_test, finds_what_changed_by_itself) {
  auto counters = std::make_shared<metrics::node_counters>();
  core.count_in(metrics::meter{nullptr, counters});
  put("a", "1");
  auto before = hashed();
  EXPECT_EQ(counters->maintenance.damage_found.value(), 0u);
  std::string record;
  mvcc::encode_version({.create_revision = 2, .mod_revision = 2, .version = 1}, "2", record);
  auto batch = engine.make_batch();
  batch->put_version("a", 2, record);
  engine.write(*batch);
  EXPECT_NE(hashed().hash(), before.hash());
  EXPECT_EQ(counters->maintenance.damage_found.value(), 1u);
}

TEST_F(hash_test, whole_state_has_a_hash_of_its_own) {
  auto whole = [&] {
    read({{{.stream = ++stream}, rpc_method::maintenance_hash, {}}});
    etcdserverpb::HashResponse response;
    EXPECT_TRUE(response.ParseFromString(std::string{hash_all().at(0).message.view()}));
    EXPECT_EQ(response.header().revision(), store.revision());
    return response.hash();
  };
  put("a", "1");
  auto before = whole();
  EXPECT_EQ(before, whole());
  store.put(storage::family::auth, "name", "value");
  commit();
  EXPECT_NE(before, whole());
}

TEST_F(read_core_test, alarms_are_listed_and_told_by_status) {
  apply::alarm_table alarms{store};
  etcdserverpb::AlarmRequest request;
  etcdserverpb::AlarmResponse raised;
  request.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  for (auto [member, type] : {std::pair{5u, 2}, std::pair{0u, 1}, std::pair{5u, 9}}) {
    request.set_memberid(member);
    request.set_alarm(static_cast<etcdserverpb::AlarmType>(type));
    alarms.apply(request, raised);
  }
  commit();
  auto listed = [&](etcdserverpb::AlarmType type) {
    etcdserverpb::AlarmRequest get;
    get.set_alarm(type);
    portions.clear();
    read({{{.stream = 1}, rpc_method::maintenance_alarm, blob{get.SerializeAsString()}}});
    etcdserverpb::AlarmResponse response;
    EXPECT_TRUE(response.ParseFromString(std::string{portions.at(0).at(0).message.view()}));
    response.clear_header();
    return response.ShortDebugString();
  };
  EXPECT_EQ(listed(etcdserverpb::NONE), "alarms { alarm: NOSPACE } alarms { memberID: 5 alarm: "
                                        "CORRUPT } alarms { memberID: 5 alarm: 9 }");
  EXPECT_EQ(listed(etcdserverpb::CORRUPT), "alarms { memberID: 5 alarm: CORRUPT }");
  portions.clear();
  read({{{.stream = 1}, rpc_method::maintenance_status, {}}});
  etcdserverpb::StatusResponse status;
  ASSERT_TRUE(status.ParseFromString(std::string{portions.at(0).at(0).message.view()}));
  EXPECT_THAT(status.errors(), ElementsAre("etcdserver: no leader", "alarm:NOSPACE",
                                           "memberID:5 alarm:CORRUPT", "memberID:5 alarm:9"));
  EXPECT_GT(status.dbsize(), 0) << "also before the first flush";
  EXPECT_GT(status.dbsizeinuse(), 0);
  EXPECT_TRUE(status.has_downgradeinfo());
  EXPECT_FALSE(status.downgradeinfo().enabled());
}

TEST_F(read_core_test, status_lists_an_error_if_the_member_lags) {
  read({read_call{.method = rpc_method::maintenance_status, .member_lags = true}});
  etcdserverpb::StatusResponse status;
  ASSERT_TRUE(status.ParseFromString(std::string{portions.at(0).at(0).message.view()}));
  EXPECT_EQ(status.errors().at(0), "etcdserver: member has not caught up with the cluster");
}

TEST_F(read_core_test, status_tells_a_learner) {
  auto is_learner = [&](raft_role role) {
    etcdserverpb::StatusResponse status;
    core.on(read_batch{{{{.stream = 1}, rpc_method::maintenance_status, {}}}, {.role = role}, {}},
            time, [&](std::vector<rpc_answer>&& answers) {
              EXPECT_TRUE(status.ParseFromString(std::string{answers.at(0).message.view()}));
            });
    return status.islearner();
  };
  EXPECT_FALSE(is_learner(raft_role::follower));
  EXPECT_TRUE(is_learner(raft_role::learner));
  record::MemberRecord own;
  own.set_id(1);
  own.set_is_learner(true);
  own.set_awaits_vote(true);
  store.put(storage::family::member, "1", own.SerializeAsString());
  commit();
  EXPECT_FALSE(is_learner(raft_role::learner)) << "as the member list says";
}

TEST_F(read_core_test, downgrade_under_way_is_shown_and_refuses_the_next) {
  auto validate = [&] {
    portions.clear();
    read({{{.stream = 1}, rpc_method::maintenance_downgrade, {}}});
    return portions.at(0).at(0).error;
  };
  EXPECT_EQ(validate(), errc::none);
  etcdserverpb::DowngradeRequest enable;
  etcdserverpb::DowngradeResponse done;
  enable.set_action(etcdserverpb::DowngradeRequest::ENABLE);
  ASSERT_EQ(apply::apply(store, enable, done), errc::none);
  commit();
  EXPECT_EQ(validate(), errc::downgrade_in_progress);
  portions.clear();
  read({{{.stream = 1}, rpc_method::maintenance_status, {}}});
  etcdserverpb::StatusResponse status;
  ASSERT_TRUE(status.ParseFromString(std::string{portions.at(0).at(0).message.view()}));
  EXPECT_TRUE(status.downgradeinfo().enabled());
  EXPECT_EQ(status.downgradeinfo().targetversion(), "3.6.0");
}

} // namespace
} // namespace troupe::read
