#include "messages/command.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/record.pb.h"
#include "storage/engine/memory_engine.hpp"
#include "storage/requests/membership.hpp"
#include "storage/storage_error.hpp"
#include "test/support/inline_applier.hpp"

#include <gtest/gtest.h>
#include <optional>

namespace troupe::apply {
namespace {

using namespace std::chrono_literals;

constexpr apply_identity us{{11}, {7}, {3}};

entry entry_of(std::uint64_t index, command_kind kind, const google::protobuf::MessageLite& request,
               entry_origin origin = {us.member, us.boot, 0}) {
  return {.id = {{2}, {index}},
          .kind = entry_kind::command,
          .origin = origin,
          .payload = encode_command(kind, request.SerializeAsString())};
}

entry put_entry(std::uint64_t index, std::string key, entry_origin origin = {}) {
  etcdserverpb::PutRequest request;
  request.set_key(std::move(key));
  request.set_value("v");
  return entry_of(index, command_kind::put, request, origin);
}

entry_origin ours(std::uint64_t counter) {
  return {us.member, us.boot, counter};
}

struct apply_core_test : testing::Test {
  apply_core_test() {
    core.on(raft_status{.role = raft_role::leader, .term = {2}, .leader = us.member});
  }

  apply_output apply(const std::vector<entry>& entries) {
    apply_output out;
    core.apply(entries, out);
    return out;
  }

  /// Bypasses the apply loop, which waits forever for a batch that has thrown.
  void execute(const entry& what) {
    core.machine.execute({.entries = {{what}}});
  }

  void await(std::uint64_t counter, std::chrono::nanoseconds deadline = 7s) {
    core.await({{{counter, {.stream = static_cast<std::int32_t>(counter)}, time_point{deadline}}}});
  }

  std::int64_t revision() {
    return store.snapshot()->revision();
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  test::inline_applier core{store, us};
};

TEST_F(apply_core_test, answers_the_client_that_waits_once_the_entry_is_in_the_store) {
  await(1);
  auto out = apply({put_entry(1, "a", ours(1))});
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].call.stream, 1);
  EXPECT_TRUE(out.answers[0].ends);
  EXPECT_EQ(out.answers[0].error, errc::none);
  etcdserverpb::PutResponse response;
  ASSERT_TRUE(response.ParseFromString(std::string{out.answers[0].message.view()}));
  EXPECT_EQ(response.header().revision(), 2);
  EXPECT_EQ(response.header().cluster_id(), us.cluster.value);
  EXPECT_EQ(response.header().member_id(), us.member.value);
  EXPECT_EQ(response.header().raft_term(), 2u);
  EXPECT_EQ(revision(), 2);
  EXPECT_EQ(core.progress().upto, (entry_id{{2}, {1}}));
}

/// Else a transaction that lists more than a member can hold would end all of them, and again at
/// each restart.
TEST_F(apply_core_test, reads_only_where_a_client_waits_for_it) {
  auto counters = std::make_shared<metrics::node_counters>();
  core.count_in({nullptr, counters}, 1s);
  etcdserverpb::TxnRequest request;
  request.add_success()->mutable_request_put()->set_key("a");
  request.add_success()->mutable_request_range()->set_key("a");
  apply({entry_of(1, command_kind::txn, request, {{8}, {1}, 1}),
         entry_of(2, command_kind::txn, request, ours(1))});
  EXPECT_EQ(counters->apply.ranges.value(), 0u);
  await(2);
  EXPECT_EQ(apply({entry_of(3, command_kind::txn, request, ours(2))}).answers.size(), 1u);
  EXPECT_EQ(counters->apply.ranges.value(), 1u);
  EXPECT_EQ(revision(), 4);
}

TEST_F(apply_core_test, ends_a_step_behind_an_entry_that_changes_very_many_keys) {
  std::vector<entry> puts;
  for (std::uint64_t i = 1; i <= 100'000; ++i)
    puts.push_back(put_entry(i, std::to_string(i)));
  apply(puts);
  etcdserverpb::DeleteRangeRequest all;
  all.set_key({'\0'});
  all.set_range_end({'\0'});
  await(1);
  core.enqueue(
    {entry_of(100'001, command_kind::delete_range, all, {}), put_entry(100'002, "a", ours(1))});
  auto result = core.machine.execute(core.take_batch());
  EXPECT_EQ(result.remaining.size(), 1u);
  core.enqueue({put_entry(100'003, "b")});
  apply_output out;
  core.on(std::move(result), out);
  EXPECT_EQ(core.progress().upto.index, log_index{100'001});
  EXPECT_TRUE(out.answers.empty());
  EXPECT_EQ(apply({}).answers.size(), 1u);
  EXPECT_EQ(revision(), 100'004);
}

TEST_F(apply_core_test, bounds_a_batch_by_entries_and_by_bytes) {
  etcdserverpb::PutRequest large;
  large.set_key("large");
  large.set_value(std::string(apply_core::max_batch_bytes / 2, 'x'));
  std::uint64_t index = 0;
  while (index < apply_core::max_batch_entries)
    core.enqueue({put_entry(++index, "a")});
  for (int i = 0; i < 3; ++i)
    core.enqueue({entry_of(++index, command_kind::put, large, {})});
  std::vector<std::size_t> sizes;
  while (core.has_batch()) {
    auto batch = core.take_batch();
    EXPECT_FALSE(core.has_batch()) << "one batch is in flight at a time";
    sizes.push_back(batch.entries.size());
    apply_output out;
    core.on(core.machine.execute(std::move(batch)), out);
  }
  EXPECT_EQ(sizes, (std::vector<std::size_t>{apply_core::max_batch_entries, 2, 1}));
}

TEST_F(apply_core_test, parses_and_encodes_for_the_store_up_to_a_bound) {
  etcdserverpb::PutRequest put;
  put.set_key("a");
  put.set_value(std::string(apply_core::max_parsed_bytes / 2, 'x'));
  for (const std::uint64_t first : {1, 3}) {
    for (const auto index : {first, first + 1}) {
      await(index);
      core.enqueue({entry_of(index, command_kind::put, put, ours(index))});
    }
    auto batch = core.take_batch();
    EXPECT_TRUE(batch.entries.at(0).parsed);
    EXPECT_FALSE(batch.entries.at(1).parsed);
    apply_output out;
    core.on(core.machine.execute(std::move(batch)), out);
    EXPECT_EQ(out.unencoded.size(), put.prev_kv() ? 0U : 1U) << "the store encodes large responses";
    out.encode_answers();
    ASSERT_EQ(out.answers.size(), 2U);
    for (const auto& answer : out.answers) {
      etcdserverpb::PutResponse response;
      ASSERT_TRUE(response.ParseFromString(std::string{answer.message.view()}));
      EXPECT_EQ(response.header().revision(), answer.call.stream + 1);
    }
    put.set_prev_kv(true);
  }
}

TEST_F(apply_core_test, a_parsed_value_becomes_the_value_of_its_event_without_a_copy) {
  auto counters = std::make_shared<metrics::node_counters>();
  core.count_in({nullptr, counters}, 1s);
  etcdserverpb::TxnRequest request;
  auto& put = *request.add_success()->mutable_request_put();
  put.set_key("a");
  put.set_value(std::string(5000, 'x'));
  core.enqueue({entry_of(1, command_kind::txn, request)});
  auto batch = core.take_batch();
  const auto parsed = batch.entries.at(0).parsed;
  const void* value = std::get<txn_command>(*parsed).first.success(0).request_put().value().data();
  EXPECT_EQ(core.machine.execute(std::move(batch)).events.at(0).kv.value.data(), value);
  EXPECT_EQ(counters->apply.put_bytes.value(), 5001U);
}

TEST_F(apply_core_test, an_event_does_not_keep_the_buffer_of_an_overridden_value_field) {
  etcdserverpb::PutRequest large;
  large.set_value(std::string(5000, 'x'));
  auto both = put_entry(1, "a");
  both.payload = encode_command(command_kind::put,
                                large.SerializeAsString().append(both.payload.view().substr(1)));
  EXPECT_LT(apply({both}).events.at(0).kv.value.capacity(), 100U);
}

TEST_F(apply_core_test, a_quarantined_member_reports_entries_without_executing_them) {
  core.quarantine({});
  apply({put_entry(1, "a")});
  EXPECT_EQ(core.progress().upto.index, log_index{1});
  EXPECT_EQ(core.progress().flushed, entry_id{});
  EXPECT_EQ(revision(), 1);
}

TEST_F(apply_core_test, passes_over_what_a_member_says_of_itself_if_it_is_no_text) {
  record::PublishMember published;
  published.set_name("caf\xe9");
  apply({entry_of(1, command_kind::publish_member, published), put_entry(2, "a")});
  EXPECT_EQ(revision(), 2);
}

TEST_F(apply_core_test, hands_out_every_change_for_the_watchers) {
  std::vector<entry> entries;
  // More than one commit of the store.
  etcdserverpb::PutRequest large;
  large.set_key("large");
  large.set_value(std::string(3 << 20, 'x'));
  for (std::uint64_t i = 1; i <= 3; ++i)
    entries.push_back(entry_of(i, command_kind::put, large, {}));
  entries.push_back(put_entry(4, "small"));
  auto out = apply(entries);
  ASSERT_EQ(out.events.size(), 4u);
  for (std::size_t i = 0; i < 4; ++i)
    EXPECT_EQ(out.events[i].at.main, static_cast<std::int64_t>(i) + 2);
  EXPECT_EQ(out.events[3].kv.key, "small");
  EXPECT_EQ(core.watched({}),
            (watched_state{.revision = 5, .floor = -1, .term = {2}, .caught_up = true}));
}

/// Another member asks about one of them, and may have applied it in another batch, or after a
/// restart.
TEST_F(apply_core_test, knows_what_the_state_was_after_each_entry_whatever_batch_it_came_in) {
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_alarm(etcdserverpb::NOSPACE);
  const std::vector<entry> entries{put_entry(1, "a"), put_entry(2, "a"), put_entry(3, "b"),
                                   entry_of(4, command_kind::alarm, alarm, {})};
  apply(entries);
  storage::memory_engine other_engine{disk, "other"};
  std::optional<mvcc::store> other_store{std::in_place, other_engine};
  std::optional<test::inline_applier> other{std::in_place, *other_store, us};
  std::optional<state_mark> before;
  for (const auto& each : entries) {
    apply_output out;
    other->apply({&each, 1}, out);
    const auto mark = other->marks().newest();
    EXPECT_EQ(mark.at, each.id);
    EXPECT_EQ(core.marks().at(each.id), mark);
    EXPECT_FALSE(before && before->keys == mark.keys && before->records == mark.records);
    before = mark;
    other.reset();
    other_store.emplace(other_engine);
    other.emplace(*other_store, us);
    EXPECT_EQ(other->marks().newest(), mark) << "it is in the store";
  }
  EXPECT_FALSE(core.marks().at({{2}, {5}})) << "not yet";
  EXPECT_FALSE(core.marks().at({{3}, {4}})) << "another entry";
}

TEST_F(apply_core_test, applies_entries_of_others_and_of_earlier_boots_without_answering) {
  await(1);
  auto out = apply({put_entry(1, "a", {{8}, us.boot, 1}), put_entry(2, "b", {us.member, {2}, 1})});
  EXPECT_TRUE(out.answers.empty());
  EXPECT_EQ(revision(), 3);
}

TEST_F(apply_core_test, unbound_proposal_of_an_earlier_term_gets_an_unknown_outcome) {
  auto tick = [&] {
    apply_output out;
    core.tick(time_point{1s}, out);
    return out.answers;
  };
  const member_id next{8};
  core.await({{{.counter = 1, .call = {.stream = 1}, .is_bound = false}}});
  core.on(raft_status{.term = {2}, .leader = {}});
  core.await({{{.counter = 2, .term = {3}, .is_bound = false}}});
  core.on(raft_status{.term = {3}, .leader = next});
  EXPECT_TRUE(tick().empty() && tick().empty()) << "the next leader may have it in its log";
  apply({{.id = {{3}, {1}}, .kind = entry_kind::term_start}});
  EXPECT_TRUE(tick().empty()) << "nor may it have been handed to the next leader just so";
  const auto answers = tick();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].call.stream, 1);
  EXPECT_EQ(answers[0].error, errc::timeout_leader_failure);
  auto late = put_entry(2, "a", ours(2));
  late.id.term = {3};
  EXPECT_EQ(apply({late}).answers.size(), 1u);
}

TEST_F(apply_core_test, later_entry_of_a_batch_sees_the_earlier_one) {
  await(2);
  etcdserverpb::TxnRequest request;
  auto& compare = *request.add_compare();
  compare.set_target(etcdserverpb::Compare::VERSION);
  compare.set_result(etcdserverpb::Compare::EQUAL);
  compare.set_key("a");
  compare.set_version(1);
  auto out = apply({put_entry(1, "a"), entry_of(2, command_kind::txn, request, ours(2))});
  etcdserverpb::TxnResponse response;
  ASSERT_EQ(out.answers.size(), 1u);
  ASSERT_TRUE(response.ParseFromString(std::string{out.answers[0].message.view()}));
  EXPECT_TRUE(response.succeeded());
}

TEST_F(apply_core_test, entries_are_applied_in_order_each_once) {
  apply({put_entry(1, "a")});
  EXPECT_THROW(execute(put_entry(1, "a")), invariant_error);
  EXPECT_THROW(execute(put_entry(3, "a")), invariant_error);
}

TEST_F(apply_core_test, refused_proposal_is_answered_with_the_reason_and_never_again) {
  await(1);
  apply_output out;
  core.refuse({{1}, errc::too_many_requests}, out);
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::too_many_requests);
  EXPECT_TRUE(apply({put_entry(1, "a", ours(1))}).answers.empty());
}

TEST_F(apply_core_test, call_out_of_time_gets_unknown_and_its_entry_still_counts) {
  await(1, 7s);
  apply_output out;
  core.tick(time_point{7s}, out);
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::timeout);
  EXPECT_TRUE(apply({put_entry(1, "a", ours(1))}).answers.empty());
  EXPECT_EQ(revision(), 2);
}

TEST_F(apply_core_test, failing_command_leaves_nothing_but_its_answer) {
  await(1);
  etcdserverpb::PutRequest request;
  request.set_key("a");
  request.set_lease(5);
  auto out = apply({entry_of(1, command_kind::put, request, ours(1))});
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::lease_not_found);
  EXPECT_EQ(revision(), 1);
  EXPECT_EQ(core.progress().upto.index, log_index{1});
}

TEST_F(apply_core_test, term_start_only_moves_the_applied_index) {
  apply({{.id = {{2}, {1}}, .kind = entry_kind::term_start}});
  EXPECT_EQ(revision(), 1);
  EXPECT_EQ(core.progress().upto.index, log_index{1});
}

TEST_F(apply_core_test, kind_from_a_newer_version_stops_before_it_is_applied) {
  auto unknown_entry = put_entry(1, "a");
  unknown_entry.kind = static_cast<entry_kind>(200);
  EXPECT_THROW(execute(unknown_entry), storage::storage_error);
  auto unknown_command = entry_of(1, static_cast<command_kind>(200), etcdserverpb::PutRequest{});
  EXPECT_THROW(execute(unknown_command), storage::storage_error);
  EXPECT_EQ(store.applied().index, log_index{0});
}

TEST_F(apply_core_test, compaction_raises_the_floor_and_says_so) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(2);
  await(3);
  auto out = apply(
    {put_entry(1, "a"), put_entry(2, "a"), entry_of(3, command_kind::compact, request, ours(3))});
  EXPECT_TRUE(out.floor_raised);
  EXPECT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(store.snapshot()->compacted(), 2);
}

TEST_F(apply_core_test, physical_compaction_is_answered_only_when_the_data_is_gone) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(2);
  request.set_physical(true);
  await(2);
  auto out = apply({put_entry(1, "a"), entry_of(2, command_kind::compact, request, ours(2))});
  EXPECT_TRUE(out.answers.empty());
  ASSERT_EQ(out.when_removed.size(), 1u);
  EXPECT_EQ(out.when_removed[0].call.stream, 2);
}

TEST_F(apply_core_test, configuration_and_publication_make_the_member_list) {
  record::InitialMembership membership;
  auto& founding = *membership.add_members();
  founding.set_id(us.member.value);
  founding.set_name("n1");
  founding.add_peer_urls("http://p");
  entry configuration{.id = {{1}, {1}},
                      .kind = entry_kind::configuration,
                      .payload = blob{membership.SerializeAsString()}};
  record::PublishMember published;
  published.set_member_id(us.member.value);
  published.set_name("renamed");
  published.add_client_urls("http://c");
  record::PublishMember stranger = published;
  stranger.set_member_id(99);
  apply({configuration, entry_of(2, command_kind::publish_member, published),
         entry_of(3, command_kind::publish_member, stranger)});
  std::vector<record::MemberRecord> members;
  engine.latest().visit(storage::family::member, {}, std::nullopt,
                        [&](std::string_view, std::string_view bytes) {
                          members.emplace_back().ParseFromString(std::string{bytes});
                          return true;
                        });
  ASSERT_EQ(members.size(), 1u);
  EXPECT_EQ(members[0].name(), "renamed");
  EXPECT_EQ(members[0].peer_urls(0), "http://p");
  EXPECT_EQ(members[0].client_urls(0), "http://c");
}

TEST_F(apply_core_test, who_asked_for_a_change_of_members_gets_their_list) {
  configuration now{.cluster = {7}, .members = {}, .outgoing = {}, .removed = {}};
  auto change = [&](std::uint64_t index, entry_origin origin) {
    return apply({entry{.id = {{1}, {index}},
                        .kind = entry_kind::configuration,
                        .origin = origin,
                        .payload = encode(now)}});
  };
  now.members[us.member] = {.peer_urls = {"http://p"}, .name = "n1"};
  EXPECT_TRUE(change(1, {}).answers.empty());
  now.members[{99}] = {.is_learner = true, .peer_urls = {"http://q"}};
  await(1);
  auto out = change(2, ours(1));
  EXPECT_TRUE(out.members_changed);
  etcdserverpb::MemberAddResponse added;
  ASSERT_TRUE(added.ParseFromString(std::string{out.answers.at(0).message.view()}));
  EXPECT_EQ(added.member().id(), 99u);
  EXPECT_TRUE(added.member().islearner());
  EXPECT_EQ(added.members_size(), 2);
  EXPECT_EQ(added.header().revision(), 0);
  EXPECT_EQ(added.header().cluster_id(), us.cluster.value);
  now.members.erase({99});
  now.removed.insert({99});
  await(2);
  out = change(3, ours(2));
  etcdserverpb::MemberRemoveResponse rest;
  ASSERT_TRUE(rest.ParseFromString(std::string{out.answers.at(0).message.view()}));
  EXPECT_EQ(rest.members_size(), 1);
  EXPECT_EQ(core.members(), (members_applied{.now = now, .published = {}}));
}

TEST_F(apply_core_test, the_newest_run_of_each_member_is_kept) {
  configuration now{.cluster = {7}, .members = {}, .outgoing = {}, .removed = {}};
  now.members[us.member] = {.peer_urls = {"http://p"}, .name = "n1"};
  now.members[{99}] = {.peer_urls = {"http://q"}};
  auto founded = [&](std::uint64_t index) {
    return entry{.id = {{1}, {index}}, .kind = entry_kind::configuration, .payload = encode(now)};
  };
  record::PublishMember published;
  published.set_member_id(us.member.value);
  published.add_client_urls("http://c");
  published.set_boot(3);
  published.set_incarnation(33);
  auto older = published;
  older.set_boot(2);
  older.set_incarnation(22);
  apply({founded(1), entry_of(2, command_kind::publish_member, published),
         entry_of(3, command_kind::publish_member, older), founded(4)});
  const member_run newest{{3}, 33};
  EXPECT_EQ(known_runs(store), (std::map<member_id, member_run>{{us.member, newest}}));
  EXPECT_EQ(applied_members(store, {7}).published.at(us.member).run, newest);
}

TEST_F(apply_core_test, the_state_keeps_the_configuration_as_a_whole) {
  EXPECT_TRUE(stored_configuration(store, {7}).members.empty());
  auto entry_with = [](std::uint64_t index, const configuration& what) {
    return entry{.id = {{1}, {index}}, .kind = entry_kind::configuration, .payload = encode(what)};
  };
  configuration now{.cluster = {7}, .members = {}, .outgoing = {}, .removed = {{9}}};
  now.members[us.member] = {.peer_urls = {"http://p"}, .name = {}};
  now.outgoing[{3}] = {.peer_urls = {"http://q"}, .name = "leaves"};
  record::PublishMember published;
  published.set_member_id(us.member.value);
  published.set_name("n1");
  apply(
    {entry_with(1, now), entry_of(2, command_kind::publish_member, published), entry_with(3, now)});
  EXPECT_EQ(stored_configuration(store, {7}), now);
  // The entry knows no name; what the member published stays.
  engine.latest().visit(storage::family::member, {}, std::nullopt,
                        [&](std::string_view, std::string_view bytes) {
                          record::MemberRecord member;
                          member.ParseFromString(std::string{bytes});
                          EXPECT_EQ(member.name(), "n1");
                          return true;
                        });
}

TEST_F(apply_core_test, leader_compacts_by_its_policy_and_follower_does_not) {
  using mode = auto_compaction_policy::mode;
  test::inline_applier policy{
    store, us, auto_compaction{{.kind = mode::revision, .retention_revisions = 1}, {}}};
  apply_output none;
  policy.apply(std::vector{put_entry(1, "a"), put_entry(2, "a")}, none);
  policy.on(raft_status{.role = raft_role::follower});
  policy.on_tick(time_point{5min}, none);
  EXPECT_TRUE(none.to_propose.empty());
  policy.apply(std::vector{put_entry(3, "a")}, none);
  policy.on(raft_status{.role = raft_role::leader});
  apply_output out;
  policy.on_tick(time_point{10min}, out);
  ASSERT_EQ(out.to_propose.size(), 1u);
  auto command = decode_command(out.to_propose[0].payload);
  etcdserverpb::CompactionRequest request;
  ASSERT_TRUE(request.ParseFromString(std::string{command->body.view()}));
  EXPECT_EQ(request.revision(), 3);
}

/// The state after a crash and a replay is the one of a member that never crashed (checklist 45,
/// 46).
TEST_F(apply_core_test, replay_after_a_crash_at_any_flush_point_leads_to_the_same_state) {
  std::vector<entry> log;
  for (std::uint64_t i = 1; i <= 30; ++i)
    log.push_back(put_entry(i, "k" + std::to_string(i % 7)));
  for (std::size_t crash_at = 1; crash_at <= log.size(); ++crash_at) {
    storage::memory_disk disk;
    {
      storage::memory_engine engine{disk, "state"};
      mvcc::store store{engine};
      test::inline_applier core{store, us};
      apply_output out;
      core.apply({log.begin(), log.begin() + static_cast<std::ptrdiff_t>(crash_at / 2)}, out);
      store.flush();
      core.apply({log.begin() + static_cast<std::ptrdiff_t>(crash_at / 2),
                  log.begin() + static_cast<std::ptrdiff_t>(crash_at)},
                 out);
      engine.crash();
    }
    storage::memory_engine engine{disk, "state"};
    mvcc::store store{engine};
    test::inline_applier core{store, us};
    auto from = store.applied().index.value;
    ASSERT_EQ(from, crash_at / 2);
    apply_output out;
    core.apply({log.begin() + static_cast<std::ptrdiff_t>(from), log.end()}, out);
    auto snapshot = store.snapshot();
    EXPECT_EQ(snapshot->revision(), 31);
    std::optional<mvcc::key_value> found;
    ASSERT_EQ(snapshot->get("k2", 31, found), errc::none);
    ASSERT_TRUE(found);
    EXPECT_EQ(found->version, 5);
    EXPECT_EQ(found->mod_revision, 31);
  }
}

} // namespace
} // namespace troupe::apply
