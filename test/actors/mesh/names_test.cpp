#include "test/actors/mesh/mesh_fixture.hpp"

namespace troupe::test {
namespace {

using mesh_names = mesh_fixture;

TEST_F(mesh_names, resolve_waits_for_an_actor_in_another_process) {
  auto& a = join("a");
  const std::string name{"a/\0\xff\n", 5};
  auto pending = a.mesh.resolve<probe>(a.self, name, kv::forever);
  join("b").publish(name);
  EXPECT_EQ(a.ask(a.await<probe>(pending), "where"), "b");
  EXPECT_THAT(error_of([&] { a.resolve("a", 0s); }), fails_as(actor_not_found, not_executed));
}

TEST_F(mesh_names, refuses_an_interface_with_a_message_that_the_actor_lacks) {
  using wider = probe::extend<caf::reacts_to<int>>;
  using other_response = caf::typed_actor<caf::replies_to<std::string>::with<int>>;
  auto& a = join("a");
  a.publish("p");
  EXPECT_THAT(error_of([&] { a.resolve<wider>("p"); }),
              fails_as(wrong_interface, not_executed, "lacks replies_to<int>::with<void>"));
  EXPECT_THAT(error_of([&] { a.resolve<other_response>("p"); }),
              fails_as(wrong_interface, not_executed));
  a.host_singleton();
  auto pending = a.self->request(a.mesh.singleton<other_response>("one"), caf::infinite, "x");
  EXPECT_THAT(error_of([&] { a.await<int>(pending); }), fails_as(wrong_interface, not_executed));
  EXPECT_THAT(a.failure(a.mesh.entities<probe>("one")["id"], "x"),
              fails_as(wrong_interface, not_executed));
  EXPECT_EQ(a.counts.handled, 0);
}

TEST_F(mesh_names, a_registration_ends_with_its_actor_or_its_process) {
  auto& a = join("a");
  auto& b = join("b");
  const auto next_listing = [&] {
    std::vector<probe> actors;
    a.self->receive([&](const actor_listing<probe>& listing) { actors = listing.actors; });
    return actors;
  };
  a.mesh.subscribe<probe>(a.self, "p");
  EXPECT_TRUE(next_listing().empty());
  const auto actor = b.publish("p");
  const auto first = next_listing().at(0);
  b.publish("p");
  const auto both = next_listing();
  EXPECT_TRUE(both.at(0) == first);
  caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  EXPECT_TRUE(next_listing() == std::vector{both.at(1)});
  EXPECT_THAT(a.failure(first, "where"), fails_as(actor_not_found, not_executed));
  b.leave();
  EXPECT_TRUE(next_listing().empty());
  EXPECT_TRUE(keys("").empty());
  EXPECT_THAT(b.failure(b.mesh.singleton<probe>("one"), "x"), fails_as(canceled, not_executed));
}

TEST_F(mesh_names, a_handle_does_not_lead_to_a_restarted_process) {
  auto& a = join("a");
  options.listen = "127.0.77.1:0"; // No other test takes a port of this address.
  join("old").publish("p");
  const auto old = a.resolve("p");
  options.listen = address_of(keys("names/").at(0));
  processes.pop_back();
  EXPECT_THAT(a.failure(old, "where"), fails_as(unavailable, not_executed, options.listen));
  auto& restarted = join("new");
  restarted.publish("p");
  EXPECT_THAT(a.failure(old, "where"), fails_as(actor_not_found, not_executed));
  EXPECT_EQ(restarted.counts.handled, 0);
}

TEST_F(mesh_names, registers_many_names_again_after_the_lease_is_revoked) {
  options.ttl = 2s;
  auto& a = join("a");
  for (int i = 0; i < 200; ++i)
    a.publish("p" + std::to_string(i));
  const auto handle = a.resolve("p0");
  const auto lease = keys("names/").at(0).lease;
  store().call(kv::release{lease});
  EXPECT_TRUE(eventually([&] { return keys("names/").size() == 200; }));
  EXPECT_EQ(a.ask(handle, "where"), "a");
}

TEST_F(mesh_names, joins_while_the_store_is_down) {
  members->stop(0);
  auto& a = join("a");
  a.publish("p");
  EXPECT_THAT(error_of([&] { a.resolve("p", 10ms); }), fails_as(unavailable, not_executed));
  members->restart(0);
  EXPECT_EQ(a.ask(a.resolve("p"), "where"), "a");
}

static_assert(!std::is_constructible_v<mesh, mesh_membership>);

TEST_F(mesh_names, rejects_bad_options_and_names) {
  auto& a = join("a");
  for (const auto& [text, bad] : std::map<std::string, mesh_options>{
         {"prefix", {.prefix = ""}},
         {"needs an IP address", {.listen = "localhost:0"}},
         {"HOST:PORT", {.listen = "7000"}},
         {"set mesh_options::advertise", {.advertise = "0.0.0.0:0"}},
         {"absent.pem", {.tls = tls::tls_options{"absent.pem", "absent.pem", "absent.pem"}}},
         {"ttl", {.ttl = 0s}},
         {"timeout", {.timeout = -1s}},
         {"max_requests", {.max_requests = 0}},
         {"max_message_bytes", {.max_buffered_bytes = 1}}}) {
    options = bad;
    EXPECT_THAT(error_of([&] { join("b"); }), fails_as(invalid_argument, not_executed, text));
  }
  EXPECT_THROW(a.publish(""), kv::error);
  EXPECT_THROW(a.mesh.publish("p", probe{}), kv::error);
  EXPECT_THROW(a.host_entities({.shards = 0}), kv::error);
  EXPECT_THROW(mesh{}.singleton<probe>("one"), kv::error);
  for (const auto& id : {std::string{}, std::string(1025, '\xff')})
    EXPECT_THAT(a.failure(a.mesh.entities<probe>("many")[id], "x"),
                fails_as(invalid_argument, not_executed));
}

} // namespace
} // namespace troupe::test
