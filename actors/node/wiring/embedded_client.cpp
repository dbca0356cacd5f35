#include "actors/node/wiring/embedded_client.hpp"

#include "actors/client/api/backend.hpp"
#include "actors/node/embedded/channel.hpp"
#include "actors/node/wiring/node_internals.hpp"

#include <utility>

namespace troupe {

client connect_embedded(std::span<const std::shared_ptr<const embedded::port>> ports,
                        const client_options& options) {
  clients::backend parts{.loop = clients::make_thread_loop()};
  for (const auto& port : ports)
    parts.channels.push_back(embedded::make_channel(parts.loop, port, options.user.empty()));
  return clients::make_client(std::move(parts), options);
}

client node::connect() {
  return connect({});
}

client node::connect(const client_options& options) {
  const auto port = node_internals::port_of(*this);
  return connect_embedded({&port, 1}, options);
}

} // namespace troupe
