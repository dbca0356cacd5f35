// A process that cannot serve hosts nothing, and one that is only busy keeps its share.

#include "storage/fs/temporary_directory.hpp"
#include "test/actors/mesh/mesh_fixture.hpp"
#include "test/actors/peer/certificates.hpp"

namespace troupe::test {
namespace {

using mesh_health = mesh_fixture;
using testing::HasSubstr;

TEST_F(mesh_health, a_process_whose_threads_are_all_blocked_loses_its_singleton) {
  options.ttl = 2s;
  auto& a = join("a");
  a.ask(a.host_singleton(), "where");
  options.ttl = 600s;
  auto& b = join("b");
  b.host_singleton();
  for (int i = 0; i < 2; ++i)
    caf::anon_send(a.system.spawn(run_probe, std::nullopt, a.name, &a.counts), "block");
  EXPECT_TRUE(eventually([&] { return b.counts.started == 1; }));
  EXPECT_TRUE(logs("no actor has run"));
  a.counts.release();
  EXPECT_TRUE(logs("stopping all singletons"));
  EXPECT_EQ(a.ask(a.mesh.singleton<probe>("one"), "where"), "b");
  EXPECT_TRUE(a.becomes_ready());
}

TEST_F(mesh_health, requests_to_a_hung_owner_fail_and_do_not_block_those_to_its_successor) {
  options.timeout = 600s;
  options.ttl = 2s;
  auto& a = join("a");
  a.ask(a.host_singleton(), "where");
  options.ttl = 600s;
  options.window = 2;
  auto& b = join("b");
  const auto proxy = b.host_singleton();
  ASSERT_TRUE(b.becomes_ready());
  for (int i = 0; i < 2; ++i)
    caf::anon_send(a.system.spawn(run_probe, std::nullopt, a.name, &a.counts), "block");
  ASSERT_TRUE(eventually([&] { return a.counts.blocked == 2; }));
  auto first = b.begin(proxy, "where");
  b.self->send(proxy, "where");
  EXPECT_EQ(b.ask(proxy, "where"), "b");
  EXPECT_THAT(error_of([&] { b.await(first); }),
              fails_as(lock_lost, unknown, "lease of its owner"));
}

struct mesh_load : mesh_fixture, testing::WithParamInterface<std::string> {};

// The parameter is when each entity works.
TEST_P(mesh_load, a_process_whose_router_waits_behind_its_entities_keeps_its_shards) {
  options.ttl = 6s;
  auto& a = join("a");
  const auto work = [](const std::string& step) {
    if (step == GetParam())
      std::this_thread::sleep_for(40ms);
    return step;
  };
  const auto entities = a.mesh.host_entities(
    "many", {.shards = 1}, [=](probe::pointer, const ownership& owner) -> probe::behavior_type {
      work(owner.id() == "first" ? "" : "start");
      return {work};
    });
  constexpr int count = 500; // Ten seconds for the two threads.
  a.ask(entities["first"], "");
  for (int id = 0; id < count && GetParam() != "start"; ++id)
    a.ask(entities[std::to_string(id)], "");
  const auto owners = keys("owners/");
  for (int id = 0; id < count; ++id)
    a.self->send(entities[std::to_string(id)], "request");
  for (int id = 0; id < count; ++id)
    a.self->receive([](const std::string&) {}, caf::after(60s) >> [] { FAIL(); });
  EXPECT_EQ(keys("owners/"), owners);
}

INSTANTIATE_TEST_SUITE_P(steps, mesh_load, testing::Values("start", "request"));

TEST_F(mesh_health, a_process_that_others_cannot_reach_hosts_nothing_and_says_why) {
  const temporary_directory own_files{std::filesystem::temp_directory_path(), "troupe-mesh"};
  const temporary_directory other_files{std::filesystem::temp_directory_path(), "troupe-mesh"};
  peer::certificate_authority authority{own_files.path()};
  peer::certificate_authority stranger{other_files.path()};
  const auto own = authority.issue();
  const auto foreign = stranger.issue();
  options.tls = {own.certificate, own.key, authority.file()};
  const auto good = options;
  auto& a = join("a");
  const auto entities = a.host_entities({.shards = 8});
  ASSERT_TRUE(a.becomes_ready());
  const std::vector<std::pair<std::string, std::function<void()>>> mistakes{
    {"own address", [&] { options.advertise = "127.0.78.1:0"; }},
    {"another process listens", [&] { options.advertise = a.status().address; }},
    {"own address", [&] { options.listen = "127.0.78.2:0"; }}, // The certificate lacks it.
    {"older process", [&] { options.tls.reset(); }},
    {"older process", [&] { options.tls = {foreign.certificate, foreign.key, stranger.file()}; }}};
  for (const auto& [reason, make] : mistakes) {
    options = good;
    make();
    auto& b = join("b");
    b.host_entities({.shards = 8});
    EXPECT_TRUE(eventually([&] { return keys("processes/unreachable/").size() == 1; }));
    EXPECT_FALSE(b.status().ready);
    EXPECT_THAT(b.status().problem, HasSubstr(reason));
    EXPECT_TRUE(logs(reason));
    EXPECT_EQ(keys("offers/").size(), 1U);
    EXPECT_EQ(a.ask(entities["x"], "where"), "a");
    processes.pop_back();
  }
}

TEST_F(mesh_health, the_check_of_the_own_address_can_be_turned_off) {
  options.advertise = "127.0.78.1:0";
  options.check_own_address = false;
  auto& a = join("a");
  EXPECT_EQ(a.ask(a.host_singleton(), "where"), "a");
}

TEST_F(mesh_health, a_process_that_the_older_ones_cannot_call_back_hosts_nothing) {
  auto& a = join("a");
  a.host_entities({.shards = 8});
  ASSERT_TRUE(a.becomes_ready());
  options.check_own_address = false;
  for (const auto& address : {std::string{"127.0.78.1:0"}, a.status().address}) {
    options.advertise = address;
    auto& b = join("b");
    b.host_entities({.shards = 8});
    EXPECT_TRUE(eventually([&] { return keys("processes/unreachable/").size() == 1; }));
    EXPECT_THAT(b.status().problem, HasSubstr("cannot be reached by the older processes"));
    EXPECT_EQ(keys("offers/").size(), 1U);
    processes.pop_back();
  }
}

TEST_F(mesh_health, a_process_joins_once_the_keys_of_a_crashed_one_have_ended) {
  const auto lease = store().grant(600s);
  store().call(
    kv::put{"mesh/offers/other/7", R"({"address":"127.0.78.1:1","run":"7"})", lease.id()});
  auto& a = join("a");
  const auto proxy = a.host_singleton();
  EXPECT_TRUE(logs("cannot reach any older process"));
  store().call(kv::release{lease.id()});
  EXPECT_EQ(a.ask(proxy, "where"), "a");
  EXPECT_TRUE(eventually([&] { return keys("processes/unreachable/").empty(); }));
}

TEST_F(mesh_health, status_has_the_readiness_and_the_load) {
  members->stop(0);
  auto& a = join("a");
  const auto entities = a.host_entities({.shards = 4});
  a.self->send(entities["x"], "hold");
  EXPECT_FALSE(a.status().ready);
  EXPECT_THAT(a.status().problem, HasSubstr("has not read the keys"));
  EXPECT_EQ(a.status().waiting, 1U);
  members->restart(0);
  ASSERT_TRUE(a.becomes_ready());
  a.ask(entities["x"], "where");
  a.ask(entities["y"], "where");
  const auto status = a.status();
  EXPECT_THAT(status.services, testing::ElementsAre(testing::FieldsAre("many", 4, 2)));
  EXPECT_EQ(std::tuple(status.incoming, status.outgoing, status.waiting), std::tuple(1, 1, 0));
  a.failure(entities["x"], "quit");
}

} // namespace
} // namespace troupe::test
