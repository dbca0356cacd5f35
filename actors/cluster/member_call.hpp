#pragma once

#include "actors/node/embedded/channel.hpp"

#include <chrono>
#include <future>
#include <optional>
#include <string>

namespace troupe::clusters {

/// Makes one trusted call without retries, and waits for it. Returns nothing if it fails.
template <class Response>
std::optional<Response> call_member(const std::shared_ptr<clients::event_loop>& loop,
                                    const std::shared_ptr<const embedded::port>& port,
                                    rpc_method method, const std::string& request,
                                    std::chrono::seconds timeout = std::chrono::seconds{1}) {
  std::shared_ptr<clients::channel> channel = embedded::make_channel(loop, port, true);
  const auto result = std::make_shared<std::promise<std::optional<std::string>>>();
  auto future = result->get_future();
  clients::operation_ptr call;
  loop->post([&, result] {
    call = channel->call({.method = method, .deadline = loop->now() + timeout}, blob{request},
                         [&call, result](const clients::call_status& status, const blob& bytes) {
                           call.reset();
                           result->set_value(status.ok() ? std::optional<std::string>{bytes.view()}
                                                         : std::nullopt);
                         });
  });
  const auto bytes = future.get();
  // The channel is destroyed on its loop.
  loop->post([channel = std::move(channel)] {});
  Response response;
  if (!bytes || !response.ParseFromString(*bytes))
    return std::nullopt;
  return response;
}

} // namespace troupe::clusters
