#pragma once

#include "actors/client/dial/http_proxy.hpp"
#include "actors/client/transport/grpc_session.hpp"
#include "actors/net/dialer.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/io/system_messages.hpp>
#include <caf/typed_actor.hpp>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::clients {

/// A call of the `grpc_session` function with the same name.
struct grpc_command {
  enum class kind : std::uint8_t { call, open, write, close_writes, acknowledge, cancel };

  kind what = kind::cancel;
  grpc_call_id call = {};
  call_headers headers = {};
  blob message = {};
  std::size_t bytes = 0;
};

struct grpc_commands {
  std::vector<grpc_command> all;
};

struct grpc_tick {
  time_point due;
};

} // namespace troupe::clients

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::clients::grpc_commands)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::clients::grpc_tick)

namespace troupe::clients {

/// Owns the socket and the `grpc_session` of one client connection. It outlives the socket, so that
/// late calls fail as not executed, and ends at an exit message.
using grpc_broker = caf::typed_actor<
  // Carried out in order, and sent in one write.
  caf::reacts_to<grpc_commands>,
  // From itself.
  caf::reacts_to<grpc_tick>,
  // From the socket.
  caf::reacts_to<caf::io::new_data_msg>, caf::reacts_to<caf::io::data_transferred_msg>,
  caf::reacts_to<caf::io::connection_closed_msg>>;

struct grpc_broker_config {
  dial::address to;
  grpc_options options;
  /// For one broker at a time. A broker that exits while it dials cancels the dialer for good.
  std::shared_ptr<peer::dialer> dialer;
  /// If set, `dialer` connects to this proxy.
  std::optional<dial::http_proxy> proxy;
  /// Runs on the I/O thread, so it may only pass the events on.
  std::function<void(std::vector<grpc_event>)> on_events;
};

/// Returns the actor system that all client connections of the process share, and starts it if it
/// is not in use. Releasing it waits for its brokers to exit. Thread-safe.
std::shared_ptr<caf::actor_system> client_io_system();

/// Spawns a broker, which starts to connect. Deadlines are on the steady clock.
grpc_broker spawn_grpc_broker(caf::actor_system& system, grpc_broker_config config);

} // namespace troupe::clients
