#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/endpoints.hpp"
#include "apps/troupectl/etcdctl/ids.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <algorithm>
#include <fmt/ranges.h>
#include <ostream>

namespace troupe::ctl {

int alarm_list(context& it) {
  require_usage(it.arguments.empty(), "alarm list command accepts no arguments");
  it.display().alarms(it.client().call(pb::AlarmRequest{}));
  return exit_success;
}

// Go's client lists the alarms and takes back each; the answer shows those.
int alarm_disarm(context& it) {
  require_usage(it.arguments.empty(), "alarm disarm command accepts no arguments");
  it.try_display([](printer& to) { to.alarms({}); });
  pb::AlarmResponse all;
  auto raised = it.client().call(pb::AlarmRequest{});
  for (const auto& one : raised.alarms()) {
    pb::AlarmRequest request;
    request.set_action(pb::AlarmRequest::DEACTIVATE);
    request.set_memberid(one.memberid());
    request.set_alarm(one.alarm());
    all.MergeFrom(it.client().call(request));
  }
  all.clear_header();
  it.display().alarms(all);
  return exit_success;
}

int defrag(context& it) {
  bool failed = false;
  for (const auto& endpoint : chosen_endpoints(it)) {
    auto start = std::chrono::steady_clock::now();
    auto took = [&] { return go::duration(std::chrono::steady_clock::now() - start); };
    const auto report = [&](const auto& error) {
      it.err << "Failed to defragment etcd member[" << endpoint << "]. took " << took() << ". ("
             << it.for_err(it.with_cause(error)) << ")\n";
      failed = true;
    };
    try {
      // A defragmentation needs a long timeout, which a member that is down would use up.
      if (!it.how.as_etcdctl() && it.flags().boolean("cluster"))
        probe_client(it, endpoint).call(pb::StatusRequest{});
      it.client_of({endpoint})->call(pb::DefragmentRequest{});
      it.out << "Finished defragmenting etcd member[" << endpoint << "]. took " << took()
             << std::endl;
    } catch (const call_failed& error) {
      report(error);
    } catch (const login_failed& error) {
      if (it.how.as_etcdctl())
        throw;
      report(error);
    }
  }
  return failed ? exit_error : exit_success;
}

int move_leader(context& it) {
  require_usage(it.arguments.size() == 1, "move-leader command needs 1 argument");
  if (const auto id = go::parse_uint(it.arguments[0], 16);
      it.how.as_etcdctl() && !id.problem.empty())
    refuse_usage(id.problem);
  it.try_display([](printer& to) { to.move_leader(0, 0, {}); });
  pb::MoveLeaderRequest request;
  request.set_targetid(member_id(it, it.arguments[0]));
  std::uint64_t leader = 0;
  const auto move_if_leader = [&](const std::string& endpoint) {
    auto connection = it.client_of({endpoint});
    const auto status = connection->call(pb::StatusRequest{});
    leader = status.leader();
    if (leader != status.header().member_id())
      return false;
    it.display().move_leader(leader, request.targetid(), connection->call(request));
    return true;
  };
  const auto& endpoints = it.connection().endpoints;
  if (std::ranges::any_of(endpoints, move_if_leader))
    return exit_success;
  if (!it.how.as_etcdctl() && it.flags().boolean("find-leader") && leader != 0
      && std::ranges::any_of(find_member(it, go::hex(leader)).clienturls(), move_if_leader))
    return exit_success;
  refuse_usage(fmt::format("no leader endpoint given at [{}]", fmt::join(endpoints, " ")));
}

} // namespace troupe::ctl
