#pragma once

#include "actors/net/connection.hpp"
#include "actors/peer/peer_socket.hpp"
#include "actors/peer/wire.hpp"
#include "storage/batch_compressor.hpp"

#include <caf/actor_control_block.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/scribe.hpp>
#include <caf/message.hpp>
#include <cstddef>
#include <memory>
#include <vector>

namespace troupe::peer {

/// Returns the scribe through which CAF's broker uses a connection. It hangs up before it reads a
/// message above the limit of `shared`, and counts the traffic there.
///
/// If `socket` is not null, it receives the scribe's socket, for sending without the broker.
caf::io::scribe_ptr make_peer_scribe(caf::io::network::default_multiplexer& multiplexer,
                                     connection from, std::shared_ptr<wire> shared,
                                     std::shared_ptr<peer_socket>* socket = nullptr);

/// Returns the bytes that CAF's broker would write for a one-way message to an actor at the other
/// end of a connection. An earlier message of `sender` must have gone through the broker, which
/// registers it for responses. `size_hint` is the approximate size of the content. With a
/// `compressor`, large appends and proposals may be compressed, which only a scribe can read.
std::vector<char> encode_for_peer(const caf::actor_control_block& sender,
                                  const caf::actor_control_block& receiver,
                                  const caf::message& content, std::size_t size_hint,
                                  storage::batch_compressor* compressor);

} // namespace troupe::peer
