#include "apps/troupectl/authors/revision_time.hpp"

#include "apps/troupectl/command_line/time_text.hpp"
#include "apps/troupectl/connection/own_call.hpp"
#include "apps/troupectl/dispatch.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "messages/proto/diagnostics.pb.h"

#include <algorithm>
#include <cstdlib>
#include <fmt/format.h>
#include <ostream>

namespace troupe::ctl {

namespace {

troupepb::ClusterStatus fetch_clocks(context& it) {
  client server{it.connection()};
  return call_own<troupepb::ClusterStatus>(server, rpc_method::diagnostics_status,
                                           troupepb::ClusterStatusRequest{}, "times of changes");
}

/// The cluster reports whole seconds, so a local clock that agrees is more precise.
std::int64_t now_ms_of(const troupepb::ClusterStatus& cluster) {
  return std::clamp(wall_clock_ms(), cluster.time() * 1000, (cluster.time() + 1) * 1000);
}

/// Stamps alone cannot show a wrong clock that has made all of them.
std::string clock_problem(const troupepb::ClusterStatus& cluster) {
  constexpr std::int64_t max_difference_s = 60;
  for (const auto& finding : cluster.findings())
    if (finding.kind() == "clock_difference")
      return "the members' clocks differ; see 'troupectl status'";
  if (std::abs(cluster.time() - (wall_clock_ms() / 1000)) > max_difference_s)
    return "this machine's clock differs from the cluster's, which shows "
           + time_text(cluster.time() * 1000);
  return {};
}

} // namespace

std::int64_t cluster_now_ms(context& it) {
  return now_ms_of(fetch_clocks(it));
}

troupepb::FindRevisionResponse find_revision(context& it, std::int64_t time_ms) {
  troupepb::FindRevisionRequest request;
  request.set_time_ms(time_ms);
  request.set_now_ms(wall_clock_ms());
  // The server reads all events.
  auto options = it.connection();
  if (!it.flags().given("command-timeout"))
    options.command_timeout = std::chrono::minutes{5};
  client server{options};
  return call_own<troupepb::FindRevisionResponse>(server, rpc_method::keys_find_revision, request,
                                                  "times of changes");
}

std::int64_t revision_at(context& it, const std::string& typed) {
  parse_time(typed, wall_clock_ms()); // A typing error needs no server.
  const auto cluster = fetch_clocks(it);
  const auto now_ms = now_ms_of(cluster);
  const auto time_ms = parse_time(typed, now_ms);
  auto problem = clock_problem(cluster);
  if (problem.empty() && time_ms > now_ms)
    throw command_failed(exit_bad_arguments, time_text(time_ms) + " is in the future");
  const auto found = find_revision(it, time_ms);
  if (problem.empty())
    problem = found.problem();
  if (!problem.empty())
    throw command_failed(exit_error,
                         fmt::format("cannot find the revision at {}: {}. 'troupectl log' lists "
                                     "the revisions",
                                     time_text(time_ms), safe_line(problem)));
  it.err << "Revision " << found.revision() << " was current at " << time_text(time_ms) << ".\n";
  return found.revision();
}

void resolve_times(context& it, bool starts_watch) {
  for (const auto* each : it.flags().known())
    if (is_revision_flag(*each) && looks_like_time(it.flags().text(each->name))) {
      const bool is_lower_bound = starts_watch || each->name.starts_with("min-");
      it.set_flag(*each, std::to_string(revision_at(it, it.flags().text(each->name))
                                        + (is_lower_bound ? 1 : 0)));
    }
}

} // namespace troupe::ctl
