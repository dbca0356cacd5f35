#include "actors/grpc/status_table.hpp"
#include "apps/troupe/flags/value.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/endpoints.hpp"
#include "apps/troupectl/etcdctl/ids.hpp"
#include "apps/troupectl/etcdctl/kv_requests.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "messages/proto/members.pb.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ostream>
#include <set>
#include <utility>

namespace troupe::ctl {

const std::vector<flag> member_add_flags{
  {"peer-urls", flag_kind::text, "", "Comma-separated peer URLs of the new member"},
  {"learner", flag_kind::boolean, "false",
   "Add the member as a learner, which does not vote until 'member promote'"},
};

const std::vector<flag> member_update_flags{
  {"peer-urls", flag_kind::text, "", "Comma-separated new peer URLs of the member"},
  {.name = "leader-priority",
   .kind = flag_kind::text,
   .preset = "",
   .help = "New leader priority: the healthy voter with the highest number leads",
   .added = true},
};

const std::vector<flag> member_list_flags{
  {"consistency", flag_kind::text, "l",
   "Read consistency: l (linearizable) or s (serializable, may be stale)", 0, "l s"},
};

namespace {

std::uint64_t only_member(context& it) {
  require_usage(it.arguments.size() == 1, "member ID is not provided");
  return member_id(it, it.arguments[0]);
}

/// Adds the comma separated URLs. @throws command_failed for what is none
template <class Request>
void add_urls(const std::string& text, Request& request) {
  if (auto problem = options::parse_urls(text).problem; !problem.empty())
    throw command_failed(exit_error, problem);
  for (const auto& url : options::split_list(text))
    request.add_peerurls(url);
}

const std::string& peer_urls(const context& it) {
  const auto& urls = it.flags().text("peer-urls");
  require_usage(!urls.empty(), "member peer urls not provided");
  return urls;
}

const std::string& name_of_new(const context& it) {
  require_usage(!it.arguments.empty(), "member name not provided");
  if (it.arguments.size() == 1)
    return it.arguments[0];
  std::string text = "too many arguments";
  for (const auto& one : it.arguments)
    if (one.size() >= 4 && (one.starts_with("http") || one.starts_with("HTTP")))
      text += ", did you mean --peer-urls=" + one;
  refuse_usage(text);
}

/// What the new member is to be started with.
void print_start_settings(const std::string& name, const std::string& urls,
                          const pb::MemberAddResponse& response, std::ostream& out) {
  std::string cluster;
  for (const auto& one : response.members())
    for (const auto& url : one.peerurls())
      cluster += (cluster.empty() ? "" : ",")
                 + (one.id() == response.member().id() ? name : one.name()) + "=" + url;
  out << "\nETCD_NAME=" << go::quote(name) << "\nETCD_INITIAL_CLUSTER=" << go::quote(cluster)
      << "\nETCD_INITIAL_ADVERTISE_PEER_URLS=" << go::quote(urls)
      << "\nETCD_INITIAL_CLUSTER_STATE=\"existing\"\n";
}

bool answers_at(context& it, const std::string& endpoint, std::uint64_t id) try {
  return probe_client(it, endpoint).call(pb::StatusRequest{}).header().member_id() == id;
} catch (const call_failed& failure) {
  // Any other error comes from a server that runs, and that may be this member.
  if (!failure.tls_problem.empty()
      || (failure.status != status_unavailable && failure.status != status_deadline_exceeded))
    throw;
  return false;
}

void refuse_if_running(context& it, const pb::Member& member) {
  std::set<std::string> endpoints{member.clienturls().begin(), member.clienturls().end()};
  endpoints.insert(it.connection().endpoints.begin(), it.connection().endpoints.end());
  for (const auto& endpoint : endpoints)
    if (answers_at(it, endpoint, member.id()))
      throw command_failed(exit_error,
                           fmt::format("member {:x} still answers at {}; stop it first, but only "
                                       "if the other voters keep a quorum (see 'troupectl status')",
                                       member.id(), endpoint));
}

/// Retries once after a timeout: etcd 3.4 can drop a membership change that closely follows
/// another, and sends no error. The retry cannot add a second member, because peer URLs must be
/// unique.
pb::MemberAddResponse add_after_removal(context& it, const pb::MemberAddRequest& request) try {
  return it.client().call(request);
} catch (const call_failed& failure) {
  constexpr std::array timeouts{errc::timeout, errc::timeout_leader_failure,
                                errc::timeout_connection_lost, errc::timeout_waiting_for_apply};
  if (failure.status != status_deadline_exceeded && !std::ranges::contains(timeouts, failure.cause))
    throw;
  return it.client().call(request);
}

pb::MemberUpdateResponse set_leader_priority(context& it, std::uint64_t id) try {
  const auto& text = it.flags().text("leader-priority");
  const auto priority = go::parse_uint(text, 10);
  if (!priority.problem.empty() || !std::in_range<std::uint32_t>(priority.value))
    refuse_usage("--leader-priority must be a whole number from 0 to 4294967295, not "
                 + go::quote(text));
  troupepb::SetLeaderPriorityRequest request;
  request.set_id(id);
  request.set_priority(static_cast<std::uint32_t>(priority.value));
  pb::MemberUpdateResponse response;
  it.client().call(rpc_method::members_set_leader_priority, request, response,
                   it.connection().command_timeout);
  return response;
} catch (const call_failed& failure) {
  if (static_cast<grpc_code>(failure.status) != grpc_code::unimplemented)
    throw;
  throw command_failed(
    exit_bad_feature,
    "this endpoint has no leader priorities: it is etcd or an older release of Troupe");
}

} // namespace

int member_add(context& it) {
  const auto& name = name_of_new(it);
  const auto& urls = peer_urls(it);
  it.try_display([](printer& to) { to.member_add({}); });
  pb::MemberAddRequest request;
  add_urls(urls, request);
  request.set_islearner(it.flags().boolean("learner"));
  auto response = it.client().call(request);
  it.display().member_add(response);
  if (it.simple())
    print_start_settings(name, urls, response, it.out);
  return exit_success;
}

int member_remove(context& it) {
  it.try_display([](printer& to) { to.member_remove(0, {}); });
  auto id = only_member(it);
  pb::MemberRemoveRequest request;
  request.set_id(id);
  it.display().member_remove(id, it.client().call(request));
  return exit_success;
}

int member_replace(context& it) {
  require_usage(it.arguments.size() == 1 && !it.arguments[0].empty(),
                "member replace needs the name or ID of one member");
  it.try_display([](printer& to) {
    to.member_remove(0, {});
    to.member_add({});
  });
  const auto old = find_member(it, it.arguments[0]);
  const auto& name = old.name();
  require_usage(!name.empty(), "the member has never started; start it, or use 'member remove'");
  refuse_if_running(it, old);
  const auto urls = fmt::format("{}", fmt::join(old.peerurls(), ","));
  pb::MemberRemoveRequest removal;
  removal.set_id(old.id());
  pb::MemberAddRequest addition;
  *addition.mutable_peerurls() = old.peerurls();
  addition.set_islearner(old.islearner());
  try {
    const auto removed = it.client().call(removal);
    if (it.simple())
      it.display().member_remove(old.id(), removed);
    const auto added = add_after_removal(it, addition);
    it.display().member_add(added);
    if (it.simple())
      print_start_settings(name, urls, added, it.out);
  } catch (const call_failed& failure) {
    throw command_failed(exit_error,
                         fmt::format("{}; if 'member list' no longer shows the member's peer URLs, "
                                     "finish with 'member add {} --peer-urls={}{}'",
                                     it.with_cause(failure), name, urls,
                                     old.islearner() ? " --learner" : ""));
  }
  return exit_success;
}

int member_update(context& it) {
  it.try_display([](printer& to) { to.member_update(0, {}); });
  auto id = only_member(it);
  pb::MemberUpdateRequest request;
  request.set_id(id);
  const bool sets_priority = it.flags().given("leader-priority");
  const bool sets_urls = !sets_priority || it.flags().given("peer-urls");
  if (sets_urls)
    add_urls(peer_urls(it), request);
  // The priority goes first, so that a cluster without priorities stays unchanged.
  pb::MemberUpdateResponse response;
  if (sets_priority)
    response = set_leader_priority(it, id);
  if (sets_urls)
    response = it.client().call(request);
  it.display().member_update(id, response);
  return exit_success;
}

int member_list(context& it) {
  it.refuse_surplus(0, "member list takes no arguments");
  pb::MemberListRequest request;
  request.set_linearizable(!serializable(it.flags()));
  it.display().member_list(it.client().call(request));
  return exit_success;
}

int member_promote(context& it) {
  it.try_display([](printer& to) { to.member_promote(0, {}); });
  auto id = only_member(it);
  pb::MemberPromoteRequest request;
  request.set_id(id);
  it.display().member_promote(id, it.client().call(request));
  return exit_success;
}

} // namespace troupe::ctl
