// Moves and failures of actors, as their callers see them.

#include "actors/mesh/framed_connection.hpp"
#include "actors/net/dialer.hpp"
#include "actors/runtime/monotonic_clock.hpp"
#include "test/actors/mesh/mesh_fixture.hpp"

#include <list>

namespace troupe::test {
namespace {

struct mesh_deployment : mesh_fixture {
  using pending_list = std::list<decltype(std::declval<mesh_process&>().begin({}, ""))>;

  /// Sends the commands to an actor of `host` that is blocked, and waits until all have arrived.
  static pending_list queue_up(mesh_process& from, mesh_process& host, const probe& to,
                               std::vector<std::string> commands) {
    commands.insert(commands.begin(), "block");
    pending_list pending;
    for (const auto& command : commands)
      pending.push_back(from.begin(to, command));
    EXPECT_TRUE(eventually(
      [&] { return host.counts.blocked == 1 && host.status().incoming == commands.size(); }));
    return pending;
  }

  static std::string take(mesh_process& from, pending_list& pending) {
    pending_list first;
    first.splice(first.begin(), pending, pending.begin());
    return from.await(first.front());
  }
};

TEST_F(mesh_deployment, requests_in_the_mailbox_follow_a_move) {
  auto& a = join("a");
  a.ask(a.host_singleton(), "where");
  auto& b = join("b");
  auto pending = queue_up(b, a, b.host_singleton(), std::vector<std::string>(50, "where"));
  auto left = a.mesh.leave(a.self);
  ASSERT_TRUE(eventually([&] { return a.status().incoming == 1; }));
  a.counts.release();
  EXPECT_EQ(take(b, pending), "1");
  while (!pending.empty())
    EXPECT_EQ(take(b, pending), "b");
  a.await<kv::done>(left);
}

TEST_F(mesh_deployment, the_default_stop_timeout_outlasts_a_request_that_a_slow_disk_delays) {
  options.stop_timeout = mesh_options{}.stop_timeout;
  auto& a = join("a");
  a.ask(a.host_singleton(), "where");
  auto& b = join("b");
  auto pending = queue_up(b, a, b.host_singleton(), {});
  auto left = a.mesh.leave(a.self);
  std::this_thread::sleep_for(1500ms);
  a.counts.release();
  EXPECT_EQ(take(b, pending), "1");
  a.await<kv::done>(left);
}

/// Responds to "relay" with the response of the entity "inner", once the test has released it.
probe::behavior_type run_relay(probe::pointer self, const ownership& owner,
                               const std::string& process, probe_counts* counts, bool delegates) {
  return {[=](const std::string& command) {
    auto promise = self->make_response_promise<std::string>();
    if (command != "relay")
      return promise.deliver(process), promise;
    counts->wait_for_release();
    const auto inner = owner.mesh().entities<probe>("many")["inner"];
    if (delegates)
      promise.delegate(inner, "where");
    else
      self->request(inner, caf::infinite, "where").then([=](const std::string& place) mutable {
        promise.deliver(place);
      });
    return promise;
  }};
}

TEST_F(mesh_deployment, a_draining_shard_serves_only_the_calls_that_its_requests_wait_for) {
  options.window = 2;
  for (const bool delegates : {false, true}) {
    auto& a = join("a");
    const auto entities =
      a.mesh.host_entities("many", {.shards = 1}, run_relay, a.name, &a.counts, delegates);
    a.ask(entities["outer"], "where");
    auto& b = join("b");
    b.mesh.host_entities("many", {.shards = 1}, run_relay, b.name, &b.counts, delegates);
    auto outer = a.begin(entities["outer"], "relay");
    ASSERT_TRUE(eventually([&] { return a.counts.blocked == 1; }));
    auto left = a.mesh.leave(a.self);
    // More than a window of these waits ahead of the nested call.
    pending_list others;
    for (int i = 0; i < 5; ++i)
      others.push_back(a.begin(entities["inner"], "where"));
    ASSERT_TRUE(eventually([&] { return a.status().outgoing == 6; }));
    a.counts.release();
    EXPECT_EQ(a.await(outer), "a");
    while (!others.empty())
      EXPECT_EQ(take(a, others), "b");
    a.await<kv::done>(left);
    processes.clear();
  }
}

TEST_F(mesh_deployment, nested_calls_follow_a_move_once_no_request_can_wait_for_them) {
  auto& a = join("a");
  a.self->send(a.host_entities({.shards = 1})["outer"], "hold");
  ASSERT_TRUE(eventually([&] { return a.counts.handled == 1; }));
  auto& b = join("b");
  b.host_entities({.shards = 1});
  const auto nested = b.mesh.host_entities(
    "nested", {.shards = 1},
    [](probe::pointer self, const ownership& owner) -> probe::behavior_type {
      return {[=](const std::string& command) {
        return self->delegate(owner.mesh().entities<probe>("many")[owner.id()], command);
      }};
    });
  auto left = a.mesh.leave(a.self);
  ASSERT_TRUE(eventually([&] { return a.status().services.at(0).shards == 0; }));
  pending_list pending;
  for (const auto* command : {"block", "where", "where"})
    pending.push_back(b.begin(nested["busy"], command));
  ASSERT_TRUE(eventually([&] { return a.counts.blocked == 1 && a.status().incoming == 4; }));
  b.failure(nested["outer"], "quit");
  ASSERT_TRUE(eventually([&] { return a.status().incoming == 1; }));
  a.counts.release();
  for (const auto* response : {"1", "b", "b"})
    EXPECT_EQ(take(b, pending), response);
  a.await<kv::done>(left);
}

TEST_F(mesh_deployment, a_request_is_sent_again_if_its_connection_ends_after_closing) {
  const auto listener = peer::listen_on({"127.0.0.1", 0});
  const auto lease = store().grant(600s);
  const auto record = R"({"run":"7","address":")" + to_string(local_end(listener.get())) + "\"}";
  store().call(kv::put{"mesh/owners/one/0", record, lease.id()});
  auto& a = join("a");
  auto pending = a.begin(a.mesh.singleton<probe>("one"), "where");
  int accepted = -1;
  ASSERT_TRUE(eventually(
    [&] { return (accepted = accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK)) >= 0; }));
  {
    meshes::framed_connection caller{{unique_socket{accepted}}, 1000, [] {}};
    meshes::frame last;
    ASSERT_TRUE(eventually([&] {
      caller.receive([&](const meshes::frame& request, std::size_t) { last = request; });
      return last.service() == "one";
    }));
    meshes::frame closing;
    closing.set_kind(meshes::frame::CLOSING);
    caller.send(closing);
    caller.send_batch();
  }
  store().call(kv::release{lease.id()});
  a.host_singleton();
  EXPECT_EQ(a.await(pending), "a");
}

TEST_F(mesh_deployment, a_process_that_leaves_sends_closing_last) {
  auto& a = join("a");
  peer::dialer dialer{{{parse_host_port(a.status().address).value()}},
                      {.patience = 60s},
                      std::make_shared<monotonic_clock>(),
                      nullptr};
  std::string why;
  meshes::framed_connection link{dialer.dial(why).value(), 1000, [] {}};
  std::vector<meshes::frame::Kind> kinds;
  const auto has_ended = [&] {
    return link
      .receive([&](const meshes::frame& sent, std::size_t) { kinds.push_back(sent.kind()); })
      .has_value();
  };
  ASSERT_TRUE(eventually([&] { return has_ended() || link.is_greeted(); }));
  a.leave();
  ASSERT_TRUE(eventually(has_ended));
  EXPECT_THAT(kinds, testing::ElementsAre(meshes::frame::CLOSING));
}

TEST_F(mesh_deployment, a_bad_request_fails_alone_and_with_its_reason) {
  for (const auto& [command, reason] : std::map<std::string, std::string>{
         {"throw", "bad input"}, {"write large", "larger than max"}}) {
    auto& a = join("a");
    auto pending =
      queue_up(a, a, a.host_entities({.shards = 1})["x"], {command, "first", "second"});
    a.counts.release();
    take(a, pending);
    EXPECT_THAT(error_of([&] { take(a, pending); }).what(), testing::HasSubstr(reason));
    EXPECT_TRUE(logs(reason));
    EXPECT_EQ(take(a, pending), "first");
    EXPECT_EQ(take(a, pending), "second");
    EXPECT_EQ(a.counts.handled, 4);
    processes.clear();
  }
}

TEST_F(mesh_deployment, an_actor_that_cannot_start_refuses_each_request_with_the_reason) {
  auto& a = join("a");
  const auto broken = a.mesh.host_entities(
    "broken", {.shards = 1}, [](probe::pointer, const ownership&) -> probe::behavior_type {
      throw std::runtime_error{"no such file"};
    });
  pending_list pending;
  for (int i = 0; i < 3; ++i)
    pending.push_back(a.begin(broken["x"], "x"));
  while (!pending.empty())
    EXPECT_THAT(error_of([&] { take(a, pending); }), fails_as(other, not_executed, "no such file"));
}

TEST_F(mesh_deployment, an_actor_may_handle_a_commit_that_was_not_executed) {
  auto& a = join("a");
  const auto writer = a.mesh.host_singleton(
    "one", [](probe::stateful_pointer<int> self, const ownership& owner) -> probe::behavior_type {
      return {[=](const std::string& value) {
        auto promise = self->make_response_promise<std::string>();
        ++self->state;
        owner.commit(
          self, kv::txn{}.then(kv::put{"state", value}),
          [=](const kv::txn_result&) mutable { promise.deliver(std::to_string(self->state)); },
          [=](const kv::error& reason) mutable { promise.deliver(std::string{reason.what()}); });
        return promise;
      }};
    });
  EXPECT_THAT(a.ask(writer, std::string(3 << 20, 'x')), testing::HasSubstr("larger than max"));
  EXPECT_EQ(a.ask(writer, "small"), "2");
}

TEST_F(mesh_deployment, a_new_entity_gets_its_listing_before_its_first_request) {
  using lister = probe::extend<caf::reacts_to<actor_listing<probe>>>;
  auto& a = join("a");
  a.publish("gateway");
  a.resolve("gateway");
  const auto entities = a.mesh.host_entities(
    "many", {.shards = 1},
    [](lister::stateful_pointer<std::size_t> self,
       const ownership& owner) -> lister::behavior_type {
      owner.mesh().subscribe<probe>(self, "gateway");
      return {[self](const std::string&) { return std::to_string(self->state); },
              [self](const actor_listing<probe>& listing) { self->state = listing.actors.size(); }};
    });
  for (int id = 0; id < 20; ++id)
    EXPECT_EQ(a.ask(entities[std::to_string(id)], "x"), "1");
}

} // namespace
} // namespace troupe::test
