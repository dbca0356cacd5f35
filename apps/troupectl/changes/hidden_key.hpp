#pragma once

#include "messages/proto/changes.pb.h"

/// A position in etcd's history names a key, which an encrypted backup must not store in clear.
namespace troupe::ctl {

class client;

/// Replaces `last_key` and its hash by a 16-bit digest of both. Changes no other position.
void hide_last_key(troupepb::Position& position);

/// Reverts `hide_last_key` with the event that etcd has at the position, unless that is compacted.
/// Returns false if the event is another one, so that the position is not in etcd's history.
/// @throws call_failed
bool recover_last_key(client& from, troupepb::Position& position);

} // namespace troupe::ctl
