#pragma once

#include "actors/relay/endpoint_monitor.hpp"
#include "actors/relay/relay_path.hpp"
#include "test/support/fake_transport.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <vector>

namespace troupe::relays {

using namespace std::chrono_literals;

inline const std::string own_id = make_relay_id(0xa);
inline const std::string other_id = make_relay_id(0xb);

/// An `endpoint_monitor` over scripted endpoints, which answer probes with `probe_results`.
struct scripted_upstream {
  explicit scripted_upstream(std::size_t count) : probe_results(count) {
    std::vector<upstream_endpoint> endpoints;
    for (std::size_t i = 0; i < count; ++i) {
      auto channel = std::make_unique<clients::fake::scripted_channel>(*loop);
      channel->on_request = [this, i](clients::fake::server_call& call) {
        if (call.headers.method == rpc_method::health_check && answers_probes)
          call.end(probe_results[i]);
      };
      servers.push_back(channel.get());
      endpoints.push_back({"endpoint" + std::to_string(i), std::move(channel)});
    }
    monitor = std::make_unique<endpoint_monitor>(*loop, own_id, std::move(endpoints));
  }

  /// Returns the unary calls of an endpoint, without the probes.
  std::vector<clients::fake::server_call_ptr> calls(std::size_t endpoint = 0) const {
    auto result = servers[endpoint]->calls;
    std::erase_if(
      result, [](const auto& call) { return call->headers.method == rpc_method::health_check; });
    return result;
  }

  std::shared_ptr<clients::fake::manual_loop> loop = std::make_shared<clients::fake::manual_loop>();
  std::vector<clients::call_status> probe_results;
  bool answers_probes = true;
  std::vector<clients::fake::scripted_channel*> servers;
  std::unique_ptr<endpoint_monitor> monitor;
};

} // namespace troupe::relays
