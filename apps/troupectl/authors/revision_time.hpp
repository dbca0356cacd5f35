#pragma once

#include "apps/troupectl/command.hpp"
#include "messages/proto/keys.pb.h"

#include <cstdint>
#include <string>

/// Selects revisions by time.
namespace troupe::ctl {

/// Returns the time by the cluster's clock, which stamps the changes, to within a second.
std::int64_t cluster_now_ms(context& it);

/// Returns the server's view of a time, without a check of the clocks.
troupepb::FindRevisionResponse find_revision(context& it, std::int64_t time_ms);

/// Returns the revision that was current at a time as `parse_time` reads it, and prints it.
/// @throws command_failed if the time is not valid, or the revision is in doubt.
std::int64_t revision_at(context& it, const std::string& typed);

} // namespace troupe::ctl
