#pragma once

#include "actors/node/embedded/port.hpp"
#include "actors/node/node.hpp"
#include "actors/peer/link_filter.hpp"

#include <functional>
#include <memory>
#include <string>

namespace troupe {

/// What the launcher of a member can keep from one of its nodes to the next.
struct node_attachments {
  /// At most one node at a time may use it.
  std::shared_ptr<embedded::port> embedded_port = std::make_shared<embedded::port>();
  /// Null: the node connects to all peers.
  std::shared_ptr<peer::link_filter> link_filter = {};
  /// Runs before `node_config::on_fatal`, on a thread of the node. Must not block. May be empty.
  std::function<void(const std::string& reason)> on_failure = {};
};

/// Access to a node for other parts of the library.
struct node_internals {
  /// As `node::launch`. After an exception, `result` may hold a node that can only be stopped and
  /// destroyed, so that the caller chooses when to wait for its callbacks.
  static void launch(node_config config, node_attachments attachments,
                     std::unique_ptr<node>& result);

  /// Stops the node and frees its directory and ports, without waiting for its callbacks.
  static void stop(node& member);

  static std::shared_ptr<const embedded::port> port_of(const node& member);
};

} // namespace troupe
