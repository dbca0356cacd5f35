#pragma once

#include "actors/peer/handles.hpp"
#include "actors/peer/peer_counters.hpp"
#include "actors/peer/peer_link.hpp"
#include "actors/peer/waiting_room.hpp"
#include "actors/peer/wire.hpp"

#include <caf/actor_control_block.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

namespace troupe::peer {

/// The near end of a connection that was accepted, and the only actor that the other end reaches.
/// Whoever says an acceptable hello is that member from then on: what it says in the name of
/// another one is dropped, as is everything before and everything from other actors.
///
///   awaiting hello --accepted--> serving --lost, silent, replaced--> ended
///        |  ^
///        |  +--refused-- (told so; ends at the deadline if the other end does not)
///        +--too late, lost--> ended
using peer_session_actor =
  session_face::extend<caf::reacts_to<tick>, caf::reacts_to<end_session>, caf::reacts_to<say_back>,
                       caf::reacts_to<status_request_v1>, caf::reacts_to<status_details_v1>,
                       caf::reacts_to<description_v1>,
                       caf::replies_to<rejoin_request_v1>::with<rejoin_status_v1>>;

struct session_config {
  host_and_port other_end;
  /// For the first acceptable hello.
  std::chrono::milliseconds greeting{1000};
  /// Without a byte for so long the connection is given up.
  std::chrono::milliseconds silence{3000};
  std::chrono::milliseconds tick{50};
  /// Replaces `tick` once the hello was accepted. Equal to the links' ping interval, so that the
  /// timers of all connections expire together.
  std::chrono::milliseconds serving_tick = link_timing{}.ping_interval;
  /// See `rejoin_query`.
  bool trusted = true;
};

struct session_host {
  session_config config;
  network_parts network;
  /// Where the peers' messages go.
  raft::peer_handle member;
  std::shared_ptr<peer::wire> wire;
  /// Given up when it is known who is there.
  std::shared_ptr<waiting_room::seat> seat;
  /// Receives the hellos to a process that waits to found or rejoin. May be null.
  std::function<void(const hello_v1&)> on_hello_while_waiting;
};

struct session_state {
  session_state() = default;
  ~session_state();

  static inline const char* name = "peer.session";

  std::shared_ptr<session_host> host;
  /// The link at the other end, from its first hello on.
  caf::strong_actor_ptr remote;
  /// 0 until its hello was accepted.
  member_id peer;
  /// What the other end has announced.
  features_v1 features;
  std::shared_ptr<peer_figures> figures;
  /// When the last byte was noticed; first, when the session began.
  time_point heard{};
  time_point tick_due{};
  std::uint64_t received = 0;
};

peer_session_actor::behavior_type
session_behavior(peer_session_actor::stateful_pointer<session_state> self,
                 const std::shared_ptr<session_host>& host);

} // namespace troupe::peer
