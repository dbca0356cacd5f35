#include "actors/client/recipes/cluster_observer.hpp"
#include "test/actors/client/recipes/recipe_fixture.hpp"

namespace troupe::clients {
namespace {

/// The members have the ids 1 and 2, and respond from `state`.
class cluster_observer_test : public recipe_fixture {
protected:
  struct member_state {
    std::uint64_t leader = 1;
    std::uint64_t term = 5;
    std::string members = "members { ID: 2 } members { ID: 1 }";
    bool silent = false;
    std::optional<call_status> failure;
    std::uint64_t transferred_to = 0;
  };

  cluster_observer_test() {
    for (std::size_t i = 0; i < state.size(); ++i)
      cluster.members[i]->on_request = [this, i](auto& request) { serve(i, request); };
  }

  void serve(std::size_t index, fake::server_call& request) {
    auto& member = state[index];
    if (member.silent)
      return;
    if (member.failure) {
      request.end(*member.failure);
    } else if (request.headers.method == rpc_method::cluster_member_list) {
      request.respond(test::parse<pb::MemberListResponse>(member.members));
    } else if (request.headers.method == rpc_method::maintenance_status) {
      pb::StatusResponse response;
      response.mutable_header()->set_member_id(index + 1);
      response.set_leader(member.leader);
      response.set_raftterm(member.term);
      request.respond(response);
    } else {
      member.transferred_to = request.request<pb::MoveLeaderRequest>().targetid();
      request.respond(pb::MoveLeaderResponse{});
    }
  }

  void observe() {
    running = observe_cluster(
      client, 1s,
      [this](const kv::cluster_status& view) {
        auto text =
          "leader " + std::to_string(view.leader.value) + " term " + std::to_string(view.term);
        for (const auto& member : view.members)
          text += " m" + std::to_string(member.id.value);
        views.push_back(text);
        if (stops_on_change)
          running.reset();
      },
      [this](const call_status& status) { end(status); });
    loop.run();
  }

  void transfer(std::uint64_t target) {
    running = move_leader(client, target, loop.now() + 5s, [this](const auto& s) { end(s); });
    loop.run();
  }

  void end(const call_status& status) {
    running.reset();
    result = status.code;
  }

  void set_all(const member_state& now) {
    state.fill(now);
    loop.advance(10s);
  }

  std::array<member_state, 2> state;
  bool stops_on_change = false;
  std::vector<std::string> views;
  std::optional<grpc_code> result;
  operation_ptr running;
};

TEST_F(cluster_observer_test, reports_each_change_once) {
  observe();
  set_all({});
  set_all({.leader = 2, .term = 6});
  set_all({.leader = 2, .term = 6, .members = "members { ID: 2 }"});
  EXPECT_THAT(views,
              ElementsAre("leader 1 term 5 m1 m2", "leader 2 term 6 m1 m2", "leader 2 term 6 m2"));
}

TEST_F(cluster_observer_test, lagging_member_does_not_move_view_back) {
  observe();
  set_all({.leader = 2, .term = 4});
  set_all({.leader = 0, .term = 4, .members = "members { ID: 1 }"});
  EXPECT_THAT(views, ElementsAre("leader 1 term 5 m1 m2", "leader 0 term 5 m1 m2"));
}

TEST_F(cluster_observer_test, asks_other_endpoints_if_member_has_no_leader) {
  state = {{{.leader = 0}, {.leader = 2, .term = 6}}};
  observe();
  EXPECT_THAT(views, ElementsAre("leader 2 term 6 m1 m2"));
}

TEST_F(cluster_observer_test, polls_through_outage_and_ends_on_refusal) {
  observe();
  set_all({.silent = true});
  set_all({.failure = fake::broken_connection()});
  set_all({.term = 6});
  EXPECT_EQ(views.size(), 2u);
  set_all({.failure = call_status{grpc_code::permission_denied, "denied"}});
  EXPECT_EQ(result, grpc_code::permission_denied);
}

TEST_F(cluster_observer_test, handler_may_destroy_the_observer) {
  stops_on_change = true;
  observe();
  set_all({.term = 6});
  EXPECT_EQ(views.size(), 1u);
}

TEST_F(cluster_observer_test, transfer_goes_to_leader_without_waiting_for_silent_member) {
  state = {{{.silent = true}, {.leader = 2}}};
  transfer(3);
  EXPECT_EQ(result, grpc_code::ok);
  EXPECT_EQ(state[1].transferred_to, 3u);
}

TEST_F(cluster_observer_test, transfer_fails_if_no_endpoint_is_leader) {
  set_all({.leader = 3});
  transfer(1);
  EXPECT_EQ(result, grpc_code::failed_precondition);
}

} // namespace
} // namespace troupe::clients
