#include "actors/runtime/log/log.hpp"
#include "actors/sim/cluster/cluster.hpp"
#include "actors/sim/scenario/clients.hpp"
#include "messages/feature_level.hpp"

#include <gtest/gtest.h>
#include <optional>

namespace troupe::sim {
namespace {

using namespace std::chrono_literals;

struct scenario {
  explicit scenario(std::uint64_t seed)
      : members({.nodes = 3, .seed = seed}, log),
        users(members, {.clients = 1, .leases = false, .compactions = false}, seed) {
    log::configure({.least = log::level::fatal});
    members.serve({&users});
  }

  void run_for(sim_time span) {
    members.run_until(members.now() + span);
  }

  void kill(node_number number, std::chrono::milliseconds down) {
    members.plan({.at = std::chrono::ceil<std::chrono::milliseconds>(members.now()),
                  .kind = fault_kind::kill,
                  .node = number,
                  .lasts = down});
    run_for(2ms);
  }

  bool put() {
    std::optional<bool> acknowledged;
    if (!members.run_until(members.now() + 5s, [this] { return members.leader() != 0; })
        || members.leader() == 0)
      return false;
    users.put_once(members.leader(), [&](bool success) { acknowledged = success; });
    members.run_until(members.now() + 10s, [&] { return acknowledged.has_value(); });
    return acknowledged.value_or(false);
  }

  bootstrap_id id_of(node_number number) {
    return members.node(number).peers()->rules->features().bootstrap;
  }

  trace log;
  cluster members;
  clients users;
};

TEST(second_bootstrap, leaves_the_last_member_of_the_first_one_untouched) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    scenario run{seed};
    // Further elections give the first bootstrap higher terms than the second in some runs.
    for (std::uint64_t round = 0; round < seed % 4; ++round) {
      ASSERT_TRUE(run.put());
      run.kill(run.members.leader(), 500ms);
      run.run_for(2s);
    }
    ASSERT_TRUE(run.put());
    run.run_for(2s);
    const auto& last = run.members.node(3);
    const auto first_id = run.id_of(3);
    const auto entry = last.data().log->last();
    const auto state = last.state_digest();

    run.kill(3, 30s);
    for (node_number number : {1U, 2U}) {
      run.kill(number, 100ms);
      run.members.lose_data(number);
    }
    run.run_for(2s);
    for (int i = 0; i < 10; ++i)
      ASSERT_TRUE(run.put());
    for (node_number number : {1U, 2U})
      run.kill(number, 100ms);
    run.run_for(40s);

    ASSERT_EQ(run.members.failure(), "");
    ASSERT_TRUE(last.is_up());
    EXPECT_EQ(last.data().log->last(), entry);
    EXPECT_EQ(last.state_digest(), state);
    EXPECT_EQ(run.id_of(3), first_id);
    EXPECT_NE(run.id_of(1), first_id);
    EXPECT_EQ(run.id_of(1), run.id_of(2));
    EXPECT_EQ(run.members.node(1).data().store->revision(), 11);
    EXPECT_EQ(run.members.node(1).data().store->feature_level(), minimum_feature_level)
      << "n3 never joined them";
    EXPECT_TRUE(run.put());
  }
}

TEST(first_bootstrap, ends_with_one_id_and_the_feature_level_when_first_leaders_crash) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    scenario run{seed};
    for (int round = 0; round < 2; ++round) {
      run.members.run_until(run.members.now() + 5s, [&] { return run.members.leader() != 0; });
      const auto leader = run.members.leader();
      ASSERT_NE(leader, 0U);
      run.run_for(sim_time{100us} * (seed % 20));
      run.kill(leader, 700ms);
    }
    run.run_for(6s);
    ASSERT_EQ(run.members.failure(), "");
    for (node_number number = 1; number <= 3; ++number) {
      EXPECT_TRUE(run.id_of(number));
      EXPECT_EQ(run.id_of(number), run.id_of(1));
      EXPECT_EQ(run.members.node(number).data().store->feature_level(), supported_feature_level);
    }
  }
}

} // namespace
} // namespace troupe::sim
