#include "actors/api/service/maintenance_calls.hpp"

#include "messages/proto/rpc.pb.h"
#include "storage/requests/request_parser.hpp"

#include <utility>

namespace troupe::service {

void start_status(const member_view& member, const call_event& call, time_point now,
                  service_output& out) {
  etcdserverpb::StatusRequest status;
  auto [verdict, detail] = parse(status, call.body.view());
  if (verdict != errc::none)
    return out.answers.push_back(refuse_with(call.call, verdict, std::move(detail)));
  // etcd responds only once it has applied what it published at its start.
  const bool lags =
    member.has_leader() && (member.stage() != catch_up_stage::caught_up || !member.health.serving);
  out.points.push_back({.call = call.call,
                        .method = call.method,
                        .deadline = member.read_deadline(call, now),
                        .member_lags = lags});
}

void start_defragment(const call_event& call, service_output& out) {
  etcdserverpb::DefragmentRequest request;
  auto [verdict, detail] = parse(request, call.body.view());
  if (verdict != errc::none)
    out.answers.push_back(refuse_with(call.call, verdict, std::move(detail)));
  else
    out.to_defragment.push_back(call.call);
}

void start_transfer(const member_view& member, leader_moves& moves, const call_event& call,
                    time_point now, service_output& out) {
  etcdserverpb::MoveLeaderRequest request;
  auto [verdict, detail] = parse(request, call.body.view());
  if (verdict == errc::none && member.raft.role != raft_role::leader)
    verdict = errc::not_leader;
  // In Raft's transfer request, 0 would mean any follower.
  if (verdict == errc::none && request.targetid() == 0)
    verdict = errc::bad_leader_transferee;
  if (verdict == errc::none) {
    auto deadline = member.read_deadline(call, now);
    if (auto asked = moves.begin(call.call, {request.targetid()}, deadline))
      out.to_transfer.push_back(*asked);
    else
      verdict = errc::too_many_requests;
  }
  if (verdict != errc::none)
    out.answers.push_back(refuse_with(call.call, verdict, std::move(detail)));
}

} // namespace troupe::service
