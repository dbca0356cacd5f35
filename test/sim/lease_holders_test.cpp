// Live and dead lease holders on a simulated cluster, judged while the faults last.

#include "actors/runtime/log/log.hpp"
#include "actors/sim/checks/lease_check.hpp"
#include "actors/sim/cluster/cluster.hpp"
#include "messages/proto/rpc.pb.h"

#include <gtest/gtest.h>
#include <random>

namespace troupe::sim {
namespace {

using namespace std::chrono_literals;

/// One client that renews its lease at each member in turn, and one that abandons its lease.
class lease_holders final : public cluster_users {
public:
  using type = lease_operation::type;

  explicit lease_holders(std::uint64_t seed) : cluster_{{.seed = seed, .sync = 1ms}, trace_} {
    cluster_.serve({this});
    cluster_.run_until(2s);
    for (const auto id : {renewed, abandoned}) {
      etcdserverpb::LeaseGrantRequest request;
      request.set_ttl(3);
      call(type::grant, rpc_method::lease_grant, request, id);
    }
  }

  /// Runs from the third second to the sixteenth.
  void check(const fault_script& faults, const lease_bounds& bounds) {
    for (const auto& each : faults)
      cluster_.plan(each);
    for (auto at = 3s; cluster_.run_until(at) && at < 16s; ++at) {
      call(type::keep_alive, rpc_method::lease_keep_alive, etcdserverpb::LeaseKeepAliveRequest{},
           renewed);
      call(type::time_to_live, rpc_method::lease_time_to_live,
           etcdserverpb::LeaseTimeToLiveRequest{}, abandoned);
    }
    EXPECT_EQ(cluster_.failure(), "");
    EXPECT_EQ(check_leases(history_, bounds), std::vector<std::string>{});
    EXPECT_EQ(history_.leases.rbegin()[1].ttl_seconds, 3);
    EXPECT_EQ(history_.leases.back().ttl_seconds, -1);
  }

  void answered(node_number, const rpc_answers& answers) override {
    for (const auto& answer : answers.answers) {
      // All three responses have the TTL in the same field.
      etcdserverpb::LeaseKeepAliveResponse response;
      if (!answer.has_message || !response.ParseFromString(std::string{answer.message.view()}))
        continue;
      auto& asked = history_.leases.at(static_cast<std::size_t>(answer.call.stream));
      asked.returned = cluster_.now().count();
      asked.ttl_seconds = response.ttl();
    }
  }

  void started(node_number) override {}

  void ended(node_number) override {}

  void applied(node_number) override {}

private:
  static constexpr lease_id renewed{1};
  static constexpr lease_id abandoned{2};

  template <class Request>
  void call(type kind, rpc_method method, Request request, lease_id lease) {
    using what = call_event::what;
    const call_id id{0, 1, static_cast<std::int32_t>(history_.leases.size())};
    history_.leases.push_back({.invoked = cluster_.now().count(), .kind = kind, .lease = lease});
    request.set_id(lease.value);
    call_batch calls;
    for (const auto event : kind == type::keep_alive ? std::vector{what::open, what::message}
                                                     : std::vector{what::request})
      calls.events.push_back({event, id, method, blob{request.SerializeAsString()}});
    cluster_.call(1 + static_cast<node_number>(id.stream) % cluster_.size(), calls);
  }

  trace trace_;
  history history_;
  cluster cluster_;
};

void check_lease_holders(std::uint64_t seeds) {
  log::configure({.least = log::level::fatal});
  constexpr history_time second = 1'000'000'000;
  for (std::uint64_t seed = 1; seed <= seeds && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random{seed};
    const auto spread_ms = 200U << seed % 5;
    fault_script faults;
    for (auto at = 3000ms; at < 16s; at += std::chrono::milliseconds{100 + random() % spread_ms})
      faults.push_back({at, fault_kind::transfer, 1 + static_cast<node_number>(faults.size() % 3)});
    lease_holders{seed}.check(faults,
                              {.late = 2 * second, .late_ttls = 1.5, .renewal_latency = second});

    // The store of one member, or of all, takes longer than the TTL for a batch.
    faults.push_back({.at = 2500ms,
                      .kind = fault_kind::slow_apply,
                      .node = static_cast<node_number>(seed % 4),
                      .lasts = 4s,
                      .amount = 5000});
    lease_holders{seed}.check(faults, {.renewal_latency = second});
  }
}

TEST(lease_holders_test, only_the_renewed_lease_survives_leader_changes_and_store_stalls) {
  check_lease_holders(4);
}

TEST(long_simulation_of_lease_holders, many_seeds) {
  check_lease_holders(200);
}

} // namespace
} // namespace troupe::sim
