#pragma once

#include "actors/api/service/cluster_calls.hpp"
#include "actors/api/service/member_view.hpp"
#include "actors/api/service/service_output.hpp"

namespace troupe::service {

// These functions parse and start the Maintenance calls that neither wait for a read index nor
// enter the log. Their callers are already admitted.

void start_status(const member_view& member, const call_event& call, time_point now,
                  service_output& out);

void start_defragment(const call_event& call, service_output& out);

void start_transfer(const member_view& member, leader_moves& moves, const call_event& call,
                    time_point now, service_output& out);

} // namespace troupe::service
