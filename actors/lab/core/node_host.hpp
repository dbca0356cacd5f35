#pragma once

#include "actors/sim/core/trace.hpp"
#include "storage/fs/file_system.hpp"

#include <any>
#include <caf/actor_control_block.hpp>
#include <caf/fwd.hpp>
#include <caf/message_id.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <troupe/lab/history.hpp>
#include <typeinfo>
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

/// A timer of `node::set_timer` or `node::every`. An error in response to `id` fires it.
struct named_timer {
  caf::strong_actor_ptr actor;
  caf::message_id id;
  const std::type_info* callback = nullptr;
  bool repeats = false;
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

  /// Returns true if the host will fire the timer, in place of CAF's clock.
  virtual bool take_timer(const std::string& /*name*/, const named_timer& /*timer*/) {
    return false;
  }

  /// May choose the result of `node::random`, in place of the generator. @pre low <= high
  virtual std::optional<int> choose(int /*low*/, int /*high*/) {
    return std::nullopt;
  }

  /// If false, a random duration is its lower limit.
  virtual bool has_time() const {
    return true;
  }

  /// Called before the user's code gets the node's time.
  virtual void clock_read() {}

  /// The time of day, which unlike `node::now` can be compared between nodes.
  virtual std::chrono::system_clock::time_point wall_clock() const {
    return std::chrono::system_clock::now();
  }

  /// Called before the user's code gets the node's generator, or a number from it.
  virtual void generator_used() {}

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
