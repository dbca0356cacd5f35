#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection/key_request.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/endpoints.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <future>
#include <ostream>

namespace troupe::ctl {

const std::vector<flag> cluster_flags{
  {"cluster", flag_kind::boolean, "false", "Use all endpoints in the cluster's member list"},
};

const std::vector<flag> endpoint_hashkv_flags{
  {"rev", flag_kind::integer, "0", "Hash the history up to this revision; 0 means the latest"},
};

std::vector<std::string> chosen_endpoints(context& it) {
  it.refuse_surplus(0, "set endpoints with --endpoints=127.0.0.1:2379");
  auto given = it.connection().endpoints;
  if (!it.flags().boolean("cluster"))
    return given;
  pb::MemberListRequest request;
  request.set_linearizable(true);
  try {
    std::vector<std::string> result;
    auto response = it.client().call(request);
    for (const auto& member : response.members())
      result.insert(result.end(), member.clienturls().begin(), member.clienturls().end());
    return result;
  } catch (const login_failed& error) {
    throw command_failed(exit_error, error.what(), error.detail);
  } catch (const call_failed& error) {
    throw command_failed(exit_error,
                         std::string{"failed to fetch endpoints from etcd cluster member list: "}
                           + error.what(),
                         error.detail);
  }
}

namespace {

std::string alarm_problem(const pb::AlarmResponse& response) {
  if (response.alarms().empty())
    return {};
  std::string text = "Active Alarm(s): ";
  for (const auto& one : response.alarms())
    text += one.alarm() == pb::NOSPACE   ? "NOSPACE "
            : one.alarm() == pb::CORRUPT ? "CORRUPT "
                                         : "UNKNOWN ";
  return text;
}

std::string alarm_problem(client& to) {
  try {
    return alarm_problem(to.call(pb::AlarmRequest{}));
  } catch (const call_failed&) {
    return "Unable to fetch the alarm list";
  }
}

/// Returns why a linearizable read fails, or an empty string. A denied read counts as a success.
std::string read_problem(const context& it, client& to) {
  try {
    to.call(key_request("health"));
  } catch (const call_failed& error) {
    if (error.status != status_permission_denied)
      return it.with_cause(error);
  }
  return {};
}

/// Healthy: a linearizable read succeeds, and no alarm is raised.
endpoint_health health_of(const context& it, const std::string& endpoint, client& to) {
  auto start = std::chrono::steady_clock::now();
  endpoint_health result{.endpoint = endpoint, .error = read_problem(it, to)};
  result.took = go::duration(std::chrono::steady_clock::now() - start);
  if (result.error.empty())
    result.error = alarm_problem(to);
  result.healthy = result.error.empty();
  return result;
}

/// Asks one endpoint after the other; those that fail are told on standard error as `complaint`.
/// @returns the text of the last failure; empty if there was none.
template <class Response, class Ask>
std::string ask_each(context& it, const char* complaint, std::vector<of_endpoint<Response>>& out,
                     Ask ask) {
  std::string problem;
  for (const auto& endpoint : chosen_endpoints(it)) {
    try {
      auto connection = it.client_of({endpoint});
      out.push_back({endpoint, ask(*connection)});
      continue;
    } catch (const call_failed& error) {
      problem = it.with_cause(error);
    } catch (const bad_endpoint& error) {
      problem = error.what();
    } catch (const login_failed& error) {
      // etcdctl stops here even if only this member is down.
      if (it.how.as_etcdctl()
          || (error.status != status_deadline_exceeded && error.status != status_unavailable))
        throw;
      problem = it.with_cause(error);
    }
    it.err << it.for_err(complaint + endpoint + " (" + problem + ")\n");
  }
  return problem;
}

} // namespace

client probe_client(context& it, const std::string& endpoint) {
  auto options = it.client().options();
  options.endpoints = {endpoint};
  if (options.dial_timeout.count() > 0)
    options.command_timeout = options.dial_timeout;
  return client{options};
}

std::optional<std::string> first_healthy_endpoint(context& it) {
  for (const auto& endpoint : it.connection().endpoints) {
    std::string problem;
    try {
      auto probe = probe_client(it, endpoint);
      problem = read_problem(it, probe);
    } catch (const bad_endpoint& error) {
      problem = error.what();
    }
    if (problem.empty())
      return endpoint;
    it.err << it.for_err("Skipping endpoint " + endpoint + " (" + problem + ")\n");
  }
  return std::nullopt;
}

int endpoint_health_command(context& it) {
  auto& display = it.display();
  std::vector<std::future<endpoint_health>> asked;
  for (const auto& endpoint : chosen_endpoints(it))
    asked.push_back(std::async(std::launch::async, [&it, endpoint] {
      try {
        return health_of(it, endpoint, *it.client_of({endpoint}));
      } catch (const bad_endpoint& error) {
        return endpoint_health{.endpoint = endpoint, .error = error.what()};
      } catch (const login_failed& error) {
        return endpoint_health{.endpoint = endpoint, .error = it.with_cause(error)};
      }
    }));
  std::vector<endpoint_health> all;
  bool healthy = true;
  for (auto& one : asked) {
    all.push_back(one.get());
    healthy = healthy && all.back().error.empty();
  }
  display.health(all);
  if (!healthy)
    throw command_failed(exit_error, "unhealthy cluster");
  return exit_success;
}

int endpoint_status_command(context& it) {
  std::vector<endpoint_status> all;
  auto problem = ask_each(it, "Failed to get the status of endpoint ", all,
                          [](client& to) { return to.call(pb::StatusRequest{}); });
  it.display().status(all);
  return problem.empty() ? exit_success : exit_error;
}

int endpoint_hashkv(context& it) {
  pb::HashKVRequest request;
  request.set_revision(it.flags().integer("rev"));
  std::vector<endpoint_hash> all;
  auto problem = ask_each(it, "Failed to get the hash of endpoint ", all,
                          [&](client& to) { return to.call(request); });
  it.display().hash(all);
  if (!problem.empty())
    throw command_failed(exit_error, problem);
  return exit_success;
}

} // namespace troupe::ctl
