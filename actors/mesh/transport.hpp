#pragma once

#include "messages/ids.hpp"
#include "messages/proto/mesh.pb.h"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>
#include <memory>
#include <optional>
#include <string>
#include <troupe/mesh/interface.hpp>

namespace troupe::meshes {

using frame = troupepb::MeshFrame;

/// Names a connection in either direction. A transport never uses 0.
using link_id = strong_number<struct link_id_tag>;

/// The link from a process to itself.
inline constexpr link_id local_link{0};

struct frame_received {
  link_id link;
  /// The transport may count the frame's memory until it is released.
  std::shared_ptr<const frame> content;
};

/// The link of a `connect` is open, or has failed for good.
struct link_changed {
  std::string address;
  link_id link;
  std::optional<std::string> failure = {};
};

} // namespace troupe::meshes

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::frame_received)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::link_changed)

namespace troupe::meshes {

using transport_sink =
  caf::typed_actor<caf::reacts_to<frame_received>, caf::reacts_to<link_changed>>;

/// Carries frames between processes, each at most once. Only the router calls it. No call blocks.
class transport {
public:
  virtual ~transport() = default;

  virtual void start(transport_sink sink) = 0;

  /// Returns the address at which other processes reach this one.
  virtual std::string address() const = 0;

  virtual void connect(const std::string& address) = 0;

  /// Returns false if the process at the end of an open link certainly cannot reach `address()`.
  virtual bool is_reachable_from(const std::string& /*address*/) const {
    return true;
  }

  /// Returns false if processes on other machines can have the same `address()`.
  virtual bool is_address_unique() const {
    return true;
  }

  /// Returns false, and sends nothing, if the link is closed or full. `payload` is the type of the
  /// frame's message, if it has one.
  virtual bool send(link_id link, const frame& content, const tuple_type* payload) = 0;

  /// `send` may hold small frames back until this call, to write several at once.
  virtual void flush() {}

  /// Makes the destructor send `frame::CLOSING` on each incoming link that has dropped no frame.
  /// @pre every request that has reached an actor has its response.
  virtual void announce_close() {}

  /// Whether no frame waits to be sent.
  virtual bool is_flushed() const = 0;
};

} // namespace troupe::meshes
