#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/node/node_config.hpp"
#include "actors/node/wiring/client_port.hpp"
#include "actors/runtime/monotonic_clock.hpp"
#include "messages/type_ids.hpp"

#include <caf/send.hpp>
#include <chrono>
#include <gtest/gtest.h>
#include <memory>

namespace troupe {
namespace {

using namespace std::chrono_literals;

TEST(client_port, an_answer_that_comes_after_its_end_goes_nowhere) {
  node_config config;
  config.threads.edge_systems = 1;
  config.listen_client = {{"127.0.0.1", 0}};
  metrics::node_metrics metrics{{member_id{1}, "3.6", "3.6", 0}, metrics::metrics_detail::basic};
  service::edge_face edge;
  client_port port;
  port.listen(config);
  port.serve(config,
             {.output = std::make_shared<output_budget>(),
              .introduce = [&](const auto& joined) { edge = joined.handle; }},
             metrics, std::make_shared<monotonic_clock>());
  ASSERT_TRUE(edge);
  port.end(0ms);
  // As the applier does that has waited for its disk meanwhile.
  caf::anon_send(edge, rpc_answers{{rpc_answer{}}});
  edge = service::edge_face{};
  port.release();
}

} // namespace
} // namespace troupe
