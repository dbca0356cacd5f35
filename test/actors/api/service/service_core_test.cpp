#include "messages/command.hpp"
#include "messages/rpc_table.hpp"
#include "test/actors/api/service/service_fixture.hpp"

namespace troupe::service {
namespace {

using namespace std::chrono_literals;

struct service_core_test : service_fixture {};

TEST_F(service_core_test, a_learner_answers_only_what_it_can_say_alone) {
  core.announce({{7}, {"n", {"http://c"}}, blob{"me"}});
  members_applied news;
  news.now.members[{7}] = {.is_learner = true, .awaits_vote = true};
  core.on(news);
  EXPECT_EQ(call(rpc_method::kv_put, put("a")).to_propose.size(), 1u) << "soon it is none";
  news.now.members[{7}].awaits_vote = false;
  core.on(news);
  auto refused = [this](service_output out) {
    core.on(read_index_reply{out.to_confirm.value().round, errc::none, {5}}, start, out);
    return out.answers.size() == 1 && out.answers[0].error == errc::not_supported_for_learner;
  };
  EXPECT_TRUE(refused(call(rpc_method::kv_put, put("a"))));
  EXPECT_TRUE(refused(call(rpc_method::kv_range, range("a"))));
  EXPECT_TRUE(refused(call(rpc_method::cluster_member_list, std::string{})));
  EXPECT_TRUE(refused(call(rpc_method::lease_leases, std::string{})));
  auto serializable = range("a");
  serializable.set_serializable(true);
  EXPECT_EQ(call(rpc_method::kv_range, serializable).points.size(), 1u);
  EXPECT_EQ(call(rpc_method::maintenance_status, std::string{}).points.size(), 1u);
  EXPECT_EQ(call(rpc_method::maintenance_snapshot, std::string{}).lists.size(), 1u);
}

TEST_F(service_core_test, member_announces_itself_to_each_new_leader) {
  core.announce({{7}, {"n", {"http://c"}}, blob{"me"}});
  EXPECT_TRUE(hear({.role = raft_role::leader, .term = {2}, .leader = {7}}).to_propose.empty());
  EXPECT_TRUE(hear({.role = raft_role::candidate, .term = {3}}).to_propose.empty());
  auto out = hear({.role = raft_role::leader, .term = {3}, .leader = {7}});
  ASSERT_EQ(out.to_propose.size(), 1u);
  EXPECT_EQ(out.to_propose[0].payload.view(), "me");
  EXPECT_TRUE(out.to_await.empty());
}

TEST_F(service_core_test, member_announces_itself_until_that_is_applied) {
  core.announce({{7}, {"n", {"http://c"}}, blob{"me"}});
  auto proposed_by = [this](time_point when) {
    service_output out;
    core.on_tick(when, out);
    return out.to_propose.size();
  };
  EXPECT_EQ(proposed_by(start), 0u);
  EXPECT_EQ(proposed_by(start + 1s), 1u);
  core.on(members_applied{.now = {}, .published = {{{7}, {"other", {"http://c"}}}}});
  EXPECT_EQ(proposed_by(start + 1100ms), 0u);
  EXPECT_EQ(proposed_by(start + 2s), 1u);
  core.on(members_applied{.now = {}, .published = {{{7}, {"n", {"http://c"}}}}});
  EXPECT_EQ(proposed_by(start + 9s), 0u);
}

TEST_F(service_core_test, member_is_ready_once_a_leader_is_known_and_its_announcement_applied) {
  core.announce({{7}, {"n", {"http://c"}}, blob{"me"}});
  EXPECT_FALSE(core.is_ready());
  hear({.role = raft_role::follower, .term = {2}, .leader = {8}});
  EXPECT_FALSE(core.is_ready());
  core.on(members_applied{.now = {}, .published = {{{7}, {"n", {"http://c"}}}}});
  EXPECT_TRUE(core.is_ready());
  hear({.role = raft_role::candidate, .term = {3}});
  EXPECT_FALSE(core.is_ready());
}

TEST_F(service_core_test, alarm_and_downgrade_are_read_or_proposed_by_their_action) {
  etcdserverpb::AlarmRequest alarm;
  EXPECT_TRUE(call(rpc_method::maintenance_alarm, alarm).to_confirm);
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  auto out = call(rpc_method::maintenance_alarm, alarm);
  ASSERT_EQ(out.to_propose.size(), 1u);
  EXPECT_EQ(proposed_command(out).kind, command_kind::alarm);
  etcdserverpb::DowngradeRequest downgrade;
  EXPECT_EQ(call(rpc_method::maintenance_downgrade, downgrade).answers.at(0).error,
            errc::wrong_downgrade_version_format);
  downgrade.set_version("3.6");
  downgrade.set_action(etcdserverpb::DowngradeRequest::ENABLE);
  out = call(rpc_method::maintenance_downgrade, downgrade);
  ASSERT_EQ(out.to_propose.size(), 1u);
  EXPECT_EQ(proposed_command(out).kind, command_kind::downgrade);
}

TEST_F(service_core_test, defragmentation_goes_to_the_keeper) {
  EXPECT_EQ(call(rpc_method::maintenance_defragment, std::string{}).to_defragment.size(), 1u);
}

TEST_F(service_core_test, bytes_of_waiting_requests_are_bounded) {
  service_core bounded{{.max_waiting_bytes = 100}, {{{2}, {5}}, {{2}, {5}}}};
  service_output out;
  auto event = [](std::int32_t stream, rpc_method method, const std::string& body) {
    return call_event{.call = {.stream = stream}, .method = method, .body = blob{body}};
  };
  auto write = put("a", std::string(60, 'x')).SerializeAsString();
  auto read = range(std::string(60, 'x')).SerializeAsString();
  bounded.on({{event(1, rpc_method::kv_put, write), event(2, rpc_method::kv_put, write),
               event(3, rpc_method::kv_range, read), event(4, rpc_method::kv_range, read)}},
             start, out);
  bounded.on_tick(start + std::chrono::seconds{1}, out);
  ASSERT_EQ(out.answers.size(), 2u);
  EXPECT_EQ(out.answers[0].call.stream, 4);
  EXPECT_EQ(out.answers[1].call.stream, 2);
  EXPECT_EQ(out.answers[1].error, errc::too_many_requests);
}

TEST_F(service_core_test, every_method_has_a_rule_and_an_outcome) {
  ASSERT_EQ(rpc_table().size(), rpc_shapes().size());
  for (const auto& rule : rpc_table()) {
    if (rule.path == rpc_path::edge)
      continue;
    SCOPED_TRACE(shape_of(rule.method).name);
    auto out = call(rule.method, std::string{});
    auto outcomes = out.to_propose.size() + out.points.size() + out.lists.size()
                    + (out.to_confirm ? 1 : 0) + out.answers.size() + out.watches.size()
                    + out.leases.size() + out.recipes.size() + out.to_defragment.size()
                    + out.to_transfer.size() + out.password_jobs.size() + out.diagnostics.size();
    EXPECT_EQ(outcomes, 1u);
    if (service_output done; !out.to_await.empty())
      core.on(applied{.upto = {{2}, {5}}, .answered_counter = out.to_await[0].counter}, done);
    if (out.to_confirm) {
      service_output done;
      core.on(read_index_reply{.round = out.to_confirm->round, .index = {5}}, start, done);
    }
  }
}

} // namespace
} // namespace troupe::service
