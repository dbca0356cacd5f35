#include "actors/cluster/leader_probe.hpp"

#include "actors/cluster/member_call.hpp"
#include "messages/proto/rpc.pb.h"

namespace troupe::clusters {

bool is_confirmed_leader(const std::shared_ptr<clients::event_loop>& loop,
                         const std::shared_ptr<const embedded::port>& port,
                         const std::set<member_id>& unreachable) {
  const auto claims_to_lead = [&] {
    const auto status =
      call_member<etcdserverpb::StatusResponse>(loop, port, rpc_method::maintenance_status, {});
    return status && status->leader() == status->header().member_id();
  };
  // A leader with a read lease serves linearizable reads for a while after it has lost its quorum.
  const auto has_quorum = [&](bool linearizable) {
    etcdserverpb::MemberListRequest request;
    request.set_linearizable(linearizable);
    const auto list = call_member<etcdserverpb::MemberListResponse>(
      loop, port, rpc_method::cluster_member_list, request.SerializeAsString());
    if (!list)
      return false;
    int majority = 0;
    for (const auto& member : list->members())
      if (!member.islearner())
        majority += unreachable.contains(member_id{member.id()}) ? -1 : 1;
    return majority > 0;
  };
  // A former leader can serve the linearizable read through its successor, so it is asked again.
  return claims_to_lead() && has_quorum(false) && has_quorum(true) && claims_to_lead();
}

} // namespace troupe::clusters
