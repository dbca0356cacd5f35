#include "actors/api/service/cluster_calls.hpp"

#include "actors/net/port/host_and_port.hpp"
#include "actors/net/port/url_parts.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/members.pb.h"
#include "messages/proto/rpc.pb.h"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <iterator>
#include <utility>

namespace troupe::service {

namespace {

/// Calls of MoveLeader that may wait at a time.
constexpr std::size_t max_moves = 100;

using what = configuration_step::what;

template <class Request>
member_change read(Request& request, const blob& body) {
  auto result = parse(request, body.view());
  return {.change = {}, .error = result.error, .detail = std::move(result.detail)};
}

/// As etcd keeps them: trimmed, with the scheme in lower case, and sorted.
errc take_urls(const google::protobuf::RepeatedPtrField<std::string>& given,
               configuration_step& step) {
  for (const auto& each : given) {
    auto& url = step.peer_urls.emplace_back(boost::algorithm::trim_copy(each));
    const auto scheme = url.substr(0, url.find(':'));
    url.replace(0, scheme.size(), boost::algorithm::to_lower_copy(scheme));
  }
  std::ranges::sort(step.peer_urls);
  const bool fine = !step.peer_urls.empty() && std::ranges::all_of(step.peer_urls, is_peer_url);
  return fine ? errc::none : errc::member_bad_urls;
}

} // namespace

bool is_peer_url(std::string_view url) {
  const auto parts = split_url(url);
  if (!parts || parts->is_unix)
    return parts && parts->has_valid_socket_path();
  const auto address = parse_host_port(parts->rest);
  return address && address->host.find_first_of("/?#@ ") == std::string::npos;
}

member_change change_of(rpc_method method, const blob& body, member_id added) {
  configuration_step step;
  auto result = [&]() -> member_change {
    switch (method) {
    case rpc_method::cluster_member_add: {
      etcdserverpb::MemberAddRequest request;
      auto result = read(request, body);
      step.kind = request.islearner() ? what::add_learner : what::add_coming_voter;
      step.id = added;
      if (result.error == errc::none)
        result.error = take_urls(request.peerurls(), step);
      return result;
    }
    case rpc_method::cluster_member_update: {
      etcdserverpb::MemberUpdateRequest request;
      auto result = read(request, body);
      step.kind = what::update_urls;
      step.id = {request.id()};
      if (result.error == errc::none)
        result.error = take_urls(request.peerurls(), step);
      return result;
    }
    case rpc_method::cluster_member_remove: {
      etcdserverpb::MemberRemoveRequest request;
      auto result = read(request, body);
      step.kind = what::remove;
      step.id = {request.id()};
      return result;
    }
    case rpc_method::cluster_member_promote: {
      etcdserverpb::MemberPromoteRequest request;
      auto result = read(request, body);
      step.kind = what::promote;
      step.id = {request.id()};
      return result;
    }
    case rpc_method::members_set_leader_priority: {
      troupepb::SetLeaderPriorityRequest request;
      auto result = read(request, body);
      step.kind = what::set_priority;
      step.id = {request.id()};
      step.priority = request.priority();
      return result;
    }
    default:
      fail_invariant("the request is a membership change", std::source_location::current());
    }
  }();
  // No member has this id, and the log takes no step about it.
  if (result.error == errc::none && step.id == member_id{})
    result.error = errc::member_not_found;
  result.change.steps.push_back(std::move(step));
  return result;
}

std::optional<transfer_leadership> leader_moves::begin(call_id call, member_id to,
                                                       time_point deadline) {
  if (moves_.size() >= max_moves)
    return std::nullopt;
  moves_[++newest_] = {.call = call, .to = to, .deadline = deadline};
  return transfer_leadership{newest_, to};
}

void leader_moves::on(const transfer_reply& reply, const raft_status& status,
                      std::vector<rpc_answer>& answers) {
  auto found = moves_.find(reply.request);
  if (found == moves_.end())
    return;
  if (reply.error == errc::timeout)
    end(found, errc::timeout_leader_transfer, answers);
  else if (reply.error != errc::none || status.leader == found->second.to)
    end(found, reply.error, answers);
  else
    found->second.left = status.term;
}

void leader_moves::on(const raft_status& status, std::vector<rpc_answer>& answers) {
  for (auto each = moves_.begin(); each != moves_.end();) {
    const auto& [call, to, deadline, left] = each->second;
    // Of its own end as the leader this member may hear a little later, and it may lead again.
    const bool decided = left && status.leader != member_id{}
                         && (status.role != raft_role::leader || status.term > *left);
    each = decided ? end(each, status.leader == to ? errc::none : errc::leader_changed, answers)
                   : std::next(each);
  }
}

void leader_moves::expire(time_point now, std::vector<rpc_answer>& answers) {
  for (auto each = moves_.begin(); each != moves_.end();)
    each = each->second.deadline <= now ? end(each, errc::timeout_leader_transfer, answers)
                                        : std::next(each);
}

leader_moves::moves::iterator leader_moves::end(moves::iterator which, errc why,
                                                std::vector<rpc_answer>& answers) {
  const auto call = which->second.call;
  answers.push_back(why == errc::none ? reply_with(call, {}) : refuse_with(call, why));
  return moves_.erase(which);
}

} // namespace troupe::service
