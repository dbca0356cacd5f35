#include "actors/api/service/cluster_calls.hpp"
#include "messages/membership.hpp"
#include "test/actors/api/service/service_fixture.hpp"

namespace troupe::service {
namespace {

using namespace std::chrono_literals;

struct service_members_test : service_fixture {};

configuration_step proposed_step(const service_output& out) {
  EXPECT_EQ(out.to_await.size(), 1u);
  EXPECT_EQ(out.to_propose.at(0).kind, entry_kind::configuration);
  auto change = decode_configuration_change(out.to_propose.at(0).payload);
  EXPECT_TRUE(change && change->steps.size() == 1);
  return change->steps.at(0);
}

TEST_F(service_members_test, calls_of_cluster_become_changes_of_the_configuration) {
  using what = configuration_step::what;
  etcdserverpb::MemberAddRequest add;
  add.add_peerurls(" http://b:1 ");
  add.add_peerurls("http://a:1");
  auto step = proposed_step(confirm(call(rpc_method::cluster_member_add, add)));
  EXPECT_EQ(step.kind, what::add_coming_voter);
  EXPECT_NE(step.id, member_id{});
  EXPECT_EQ(step.peer_urls, (std::vector<std::string>{"http://a:1", "http://b:1"}));
  add.set_islearner(true);
  auto other = proposed_step(confirm(call(rpc_method::cluster_member_add, add)));
  EXPECT_EQ(other.kind, what::add_learner);
  EXPECT_NE(other.id, step.id);

  etcdserverpb::MemberUpdateRequest update;
  update.set_id(9);
  update.add_peerurls("HTTPS://[::1]:2380");
  EXPECT_EQ(proposed_step(confirm(call(rpc_method::cluster_member_update, update))),
            (configuration_step{what::update_urls, {9}, {"https://[::1]:2380"}, {}}));
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(9);
  EXPECT_EQ(proposed_step(confirm(call(rpc_method::cluster_member_remove, remove))),
            (configuration_step{what::remove, {9}, {}, {}}));
  etcdserverpb::MemberPromoteRequest promote;
  promote.set_id(9);
  EXPECT_EQ(proposed_step(confirm(call(rpc_method::cluster_member_promote, promote))),
            (configuration_step{what::promote, {9}, {}, {}}));
}

// Whoever leads may not have heard of one that is down (checklist 34).
TEST_F(service_members_test, a_change_says_which_members_have_run) {
  core.on(members_applied{.now = {}, .published = {{{7}, {"n", {"http://c"}}}, {{8}, {}}}});
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(9);
  const auto change = decode_configuration_change(
    confirm(call(rpc_method::cluster_member_remove, remove)).to_propose.at(0).payload);
  ASSERT_TRUE(change);
  EXPECT_EQ(change->started, (std::vector<member_id>{{7}, {8}}));
}

TEST_F(service_members_test, peer_urls_that_nobody_could_use_are_refused) {
  for (const char* url :
       {"", "a:1", "http://a", "http://a:1/", "http://a:1/x", "http://:1", "http://a:0",
        "http://a:65536", "http://a:1x", "http://u@a:1", "http://::1:1", "unix://", "unixs:"})
    EXPECT_FALSE(is_peer_url(url)) << url;
  for (const char* url : {"http://a:1", "https://a.b:65535", "http://[::1]:1",
                          "http://10.0.0.1:2380", "unix://a:1", "unixs:///run/peer"})
    EXPECT_TRUE(is_peer_url(url)) << url;
  etcdserverpb::MemberAddRequest add;
  EXPECT_EQ(confirm(call(rpc_method::cluster_member_add, add)).answers.at(0).error,
            errc::member_bad_urls);
  add.add_peerurls("nonsense");
  EXPECT_EQ(confirm(call(rpc_method::cluster_member_add, add)).answers.at(0).error,
            errc::member_bad_urls);
}

TEST_F(service_members_test, a_change_waits_for_a_leader_like_a_write) {
  hear({.role = raft_role::follower});
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(9);
  const auto held = call(rpc_method::cluster_member_remove, remove);
  EXPECT_TRUE(held.to_propose.empty());
  hear({.role = raft_role::follower, .term = {3}, .leader = {8}});
  EXPECT_EQ(confirm(held).to_propose.at(0).kind, entry_kind::configuration);
}

/// A leader that is asked to move to member 8.
struct moving_test : service_fixture {
  moving_test() {
    request.set_targetid(8);
    asked = call(rpc_method::maintenance_move_leader, request).to_transfer;
  }

  service_output reply(errc error) {
    service_output out;
    core.on(transfer_reply{asked.at(0).request, error}, out);
    return out;
  }

  etcdserverpb::MoveLeaderRequest request;
  std::vector<transfer_leadership> asked;
};

TEST_F(moving_test, is_done_when_the_other_one_leads) {
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].to, member_id{8});
  EXPECT_TRUE(reply(errc::none).answers.empty());
  EXPECT_TRUE(hear({.role = raft_role::follower, .term = {3}}).answers.empty());
  auto out = hear({.role = raft_role::follower, .term = {3}, .leader = {8}});
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::none);
  EXPECT_TRUE(out.answers[0].has_message && out.answers[0].message.empty())
    << "etcd sends no header";
  EXPECT_TRUE(hear({.role = raft_role::follower, .term = {4}, .leader = {9}}).answers.empty());
}

TEST_F(moving_test, fails_if_somebody_else_leads) {
  reply(errc::none);
  auto out = hear({.role = raft_role::follower, .term = {3}, .leader = {9}});
  EXPECT_EQ(out.answers.at(0).error, errc::leader_changed);
}

TEST_F(moving_test, fails_if_this_member_leads_again) {
  reply(errc::none);
  EXPECT_TRUE(hear({.role = raft_role::leader, .term = {2}, .leader = {7}}).answers.empty())
    << "it does not know yet that it has stepped down";
  auto out = hear({.role = raft_role::leader, .term = {4}, .leader = {7}});
  EXPECT_EQ(out.answers.at(0).error, errc::leader_changed);
}

TEST_F(moving_test, says_why_it_was_not_begun) {
  EXPECT_EQ(reply(errc::bad_leader_transferee).answers.at(0).error, errc::bad_leader_transferee);
  EXPECT_TRUE(reply(errc::none).answers.empty()) << "one answer each";
}

TEST_F(moving_test, has_a_text_of_its_own_for_taking_too_long) {
  EXPECT_EQ(reply(errc::timeout).answers.at(0).error, errc::timeout_leader_transfer);
  asked = call(rpc_method::maintenance_move_leader, request).to_transfer;
  service_output out;
  core.on_tick(start + 7s, out);
  EXPECT_EQ(out.answers.at(0).error, errc::timeout_leader_transfer);
}

TEST_F(moving_test, only_a_leader_moves) {
  hear({.role = raft_role::follower, .term = {3}, .leader = {8}});
  auto out = call(rpc_method::maintenance_move_leader, request);
  EXPECT_EQ(out.answers.at(0).error, errc::not_leader);
}

TEST_F(moving_test, nobody_is_no_target) {
  request.set_targetid(0);
  auto out = call(rpc_method::maintenance_move_leader, request);
  EXPECT_EQ(out.answers.at(0).error, errc::bad_leader_transferee);
}

} // namespace
} // namespace troupe::service
