#include "actors/api/metrics/node_metrics.hpp"
#include "actors/node/client_port.hpp"
#include "actors/node/core_actors.hpp"
#include "actors/node/monotonic_clock.hpp"
#include "messages/type_ids.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/send.hpp>
#include <chrono>
#include <future>
#include <gtest/gtest.h>
#include <memory>
#include <utility>

namespace troupe {
namespace {

using namespace std::chrono_literals;

/// A service that tells which edge it was introduced to.
service::service_actor::behavior_type
introduced(std::shared_ptr<std::promise<service::edge_face>> edge) {
  return {
    [](const call_batch&) {},
    [](const read_index_reply&) {},
    [](const applied&) {},
    [](const raft_status&) {},
    [](const transfer_reply&) {},
    [](const members_applied&) {},
    [](const feature_status&) {},
    [](const auth_update&) {},
    [](const identify_token&) { return caller{}; },
    [](const tick&) {},
    [=](const service::edge_joined& joined) { edge->set_value(joined.handle); },
    [](service::get_readiness) { return true; },
  };
}

TEST(client_port, an_answer_that_comes_after_its_end_goes_nowhere) {
  node_config config;
  config.listen_client = {{"127.0.0.1", 0}};
  caf::actor_system_config system_config;
  register_messages(system_config);
  caf::actor_system system{system_config};
  metrics::node_metrics metrics{{member_id{1}, "3.6", "3.6", 0}, metrics::metrics_detail::basic};
  auto joined = std::make_shared<std::promise<service::edge_face>>();
  core_actors core;
  core.output = std::make_shared<output_budget>();
  core.service = system.spawn(introduced, joined);
  client_port port;
  port.listen(config);
  port.serve(config, core, metrics, std::make_shared<monotonic_clock>(), true);
  auto edge = joined->get_future().get();
  port.end(0ms);
  // As the applier does that has waited for its disk meanwhile.
  caf::anon_send(edge, rpc_answers{{rpc_answer{}}});
  edge = service::edge_face{};
  core.end(system);
  port.release();
}

} // namespace
} // namespace troupe
