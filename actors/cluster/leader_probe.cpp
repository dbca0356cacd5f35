#include "actors/cluster/leader_probe.hpp"

#include "actors/node/embedded/channel.hpp"
#include "messages/proto/rpc.pb.h"

#include <future>
#include <optional>
#include <string>

namespace troupe::clusters {

namespace {

constexpr std::chrono::seconds probe_timeout{1};

/// Makes one call without retries. Returns nothing if it fails.
template <class Response>
std::optional<Response> ask(const std::shared_ptr<clients::event_loop>& loop,
                            const std::shared_ptr<const embedded::port>& port, rpc_method method,
                            const std::string& request) {
  std::shared_ptr<clients::channel> channel = embedded::make_channel(loop, port, true);
  const auto result = std::make_shared<std::promise<std::optional<std::string>>>();
  auto future = result->get_future();
  clients::operation_ptr call;
  loop->post([&, result] {
    call = channel->call({.method = method, .deadline = loop->now() + probe_timeout}, blob{request},
                         [&call, result](const clients::call_status& status, const blob& bytes) {
                           call.reset();
                           result->set_value(status.ok() ? std::optional<std::string>{bytes.view()}
                                                         : std::nullopt);
                         });
  });
  const auto bytes = future.get();
  // The channel is destroyed on its loop.
  loop->post([channel = std::move(channel)] {});
  Response response;
  if (!bytes || !response.ParseFromString(*bytes))
    return std::nullopt;
  return response;
}

} // namespace

bool is_confirmed_leader(const std::shared_ptr<clients::event_loop>& loop,
                         const std::shared_ptr<const embedded::port>& port,
                         const std::set<member_id>& unreachable) {
  const auto claims_to_lead = [&] {
    const auto status =
      ask<etcdserverpb::StatusResponse>(loop, port, rpc_method::maintenance_status, {});
    return status && status->leader() == status->header().member_id();
  };
  // A leader with a read lease serves linearizable reads for a while after it has lost its quorum.
  const auto has_quorum = [&](bool linearizable) {
    etcdserverpb::MemberListRequest request;
    request.set_linearizable(linearizable);
    const auto list = ask<etcdserverpb::MemberListResponse>(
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
