#pragma once

#include "actors/raft/core/output.hpp"

#include <string>
#include <variant>

namespace troupe::sim {

/// Whatever a member says to another one.
using letter = std::variant<raft::peer_message, snapshot_message, lease_message>;

/// One line for people: "append term=3 prev=3/7 entries=2 commit=6".
std::string describe(const letter& what);

/// "3/7": term and index.
std::string show(entry_id id);

} // namespace troupe::sim
