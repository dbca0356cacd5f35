#pragma once

#include "actors/sim/core/trace.hpp"
#include "storage/fs/file_system.hpp"

#include <any>
#include <caf/fwd.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <troupe/lab/history.hpp>
#include <vector>

namespace troupe::lab::detail {

/// A `frame` belongs to the node's mesh. The network never duplicates one, as TCP does not.
enum class packet_kind : std::uint8_t { message, request, response, frame };

/// A serialized message between two nodes.
struct packet {
  node_id from = 0;
  node_id to = 0;
  packet_kind kind = packet_kind::message;
  /// Matches a response with its request. Below 2^60.
  std::uint64_t request = 0;
  std::vector<char> payload = {};
};

/// What a node runs on: a simulated machine, or a process on a real network. The node's actors run
/// on one thread, and call these functions there. CAF's clock thread may call `send` and `fail`
/// too.
class node_host {
public:
  virtual ~node_host() = default;

  /// Delivers the packet later, or loses it. `content` is its payload, for `label_of`.
  virtual void send(packet outgoing, const caf::message& content) = 0;

  /// Reports an error in the user's code.
  virtual void fail(std::string reason) = 0;

  /// Records an event of the kind `note` or `timer`.
  virtual void record(sim::trace_event::type kind, const std::string& text) = 0;

  /// The node's files are in `directory`, which exists.
  virtual storage::file_system& files() = 0;
  virtual std::string directory() const = 0;

  /// Called for each write, before it is synced.
  virtual void disk_written() {}

  /// Called when a disk access has failed, before the exception leaves it. The node must crash.
  virtual void disk_failed(const std::string& reason) = 0;

  /// Returns a new `client_actor`. @pre the experiment has a Troupe cluster.
  virtual caf::strong_actor_ptr connect_store(std::chrono::milliseconds timeout) = 0;

  /// See `pending_operation`. The host sets `client` and the positions.
  virtual std::size_t invoke(operation invoked) = 0;
  virtual void complete(std::size_t index, std::any output, const std::string& text) = 0;
  virtual void cancel(std::size_t index) = 0;
};

} // namespace troupe::lab::detail
