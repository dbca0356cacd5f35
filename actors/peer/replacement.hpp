#pragma once

#include "messages/membership.hpp"
#include "messages/peer.hpp"
#include "messages/rejoin.hpp"

#include <optional>

namespace troupe::peer {

/// Returns what the sender of `status` has observed of a member; defaults if nothing.
observed_member observation_of(const rejoin_status_v1& status, member_id id);

/// Returns the change that a member with this description and status proposes for `request`, or
/// nothing if it refuses. One entry removes the old id and adds the new one as a learner at the
/// same URLs, so the leader rejects a second request for the same old id. Pure.
std::optional<configuration_change> replacement_for(const rejoin_request_v1& request,
                                                    const description_v1& own,
                                                    const rejoin_status_v1& status);

} // namespace troupe::peer
