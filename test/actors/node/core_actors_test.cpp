#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/node/wiring/core_actors.hpp"
#include "actors/runtime/monotonic_clock.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/engine/memory_state_files.hpp"
#include "test/support/actor_fixture.hpp"

#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe {
namespace {

/// A founded member on a simulated machine.
class core_launch : public test::actor_fixture {
protected:
  core_launch() {
    disk.make_directory("/data");
    config.data_dir = "/data";
    config.advertise_peer_urls = {"http://m7"};
    config.initial_cluster = {{"m7", {"http://m7"}}};
    config.random_seed = 1;
    config.log_segment_bytes = 1 << 20;
    config.log_fill_bytes = 64 << 10;
    config.threads = thread_config::none();
    data = open_data(
      config, disk,
      [this](const std::string& directory, const storage::engine_listener&) {
        return std::make_unique<storage::memory_engine>(store_disk, directory);
      },
      *states, [](const storage::storage_error&) {});
  }

  void launch(core_seams seams) {
    auto metrics = std::make_shared<metrics::node_metrics>(
      metrics::metrics_identity{data.identity.member, "3.6", "3.6", 0},
      metrics::metrics_detail::basic);
    spawn_core(system, config, data,
               {.time = std::make_shared<monotonic_clock>(),
                .metrics = std::move(metrics),
                .join = {},
                .seams = std::move(seams),
                .transfer = state_transfer{disk, states, nullptr, [] {}}});
  }

  storage::memory_disk store_disk;
  sim::simulated_disk disk{1};
  std::shared_ptr<storage::state_files> states =
    std::make_shared<storage::memory_state_files>(store_disk, disk, 1000);
  node_config config;
  opened_data data;
};

TEST_F(core_launch, that_fails_ends_whom_it_has_begun_with) {
  std::size_t begun = 0;
  const auto fail = [&](const core_actors& core, auto&) {
    begun = core.all().size();
    throw std::runtime_error{"no such peer"};
  };
  EXPECT_THROW(launch({.around_leases = fail}), std::runtime_error);
  EXPECT_GT(begun, 5u);
  run();
  EXPECT_EQ(system.registry().running(), 0u) << "after half of them";
  begun = 0;
  EXPECT_THROW(launch({.around_member = fail}), std::runtime_error);
  EXPECT_GT(begun, 15u);
  run();
  EXPECT_EQ(system.registry().running(), 0u) << "after all of them";
}

} // namespace
} // namespace troupe
