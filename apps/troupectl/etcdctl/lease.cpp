#include "actors/client/recipes/lease_keeper.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection/operation_runner.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/ids.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <ostream>

namespace troupe::ctl {

const std::vector<flag> lease_time_to_live_flags{
  {"keys", flag_kind::boolean, "false", "Also list the keys attached to the lease"},
};

const std::vector<flag> lease_keep_alive_flags{
  {"once", flag_kind::boolean, "false", "Renew the lease once and exit"},
};

namespace {

const std::string& only_argument(const context& it, const char* complaint) {
  require_usage(it.arguments.size() == 1, complaint);
  return it.arguments[0];
}

} // namespace

int lease_grant(context& it) {
  const auto& text = only_argument(it, "lease grant command needs TTL argument");
  auto ttl = go::parse_int(text, 10);
  if (!ttl.problem.empty())
    refuse_usage(it.how.as_etcdctl()
                   ? "bad TTL (" + ttl.problem + ")"
                   : "bad TTL " + go::quote(text) + ", expecting whole seconds: lease grant 60");
  it.try_display([](printer& to) { to.grant({}); });
  pb::LeaseGrantRequest request;
  request.set_ttl(ttl.value);
  try {
    it.display().grant(it.client().call(request));
  } catch (const call_failed& error) {
    throw command_failed(exit_error, std::string{"failed to grant lease ("} + error.what() + ")",
                         error.detail);
  }
  return exit_success;
}

int lease_revoke(context& it) {
  auto id = lease_id(only_argument(it, "lease revoke command needs 1 argument"));
  it.try_display([](printer& to) { to.revoke(0, {}); });
  pb::LeaseRevokeRequest request;
  request.set_id(id);
  try {
    it.display().revoke(id, it.client().call(request));
  } catch (const call_failed& error) {
    throw command_failed(exit_error, std::string{"failed to revoke lease ("} + error.what() + ")",
                         error.detail);
  }
  return exit_success;
}

int lease_time_to_live(context& it) {
  auto id = lease_id(only_argument(it, "lease timetolive command needs lease ID as argument"));
  bool keys = it.flags().boolean("keys");
  pb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(keys);
  try {
    it.display().time_to_live(it.client().call(request), keys);
  } catch (const call_failed& error) {
    throw command_failed(exit_bad_connection, error.what(), error.detail);
  }
  return exit_success;
}

int lease_list(context& it) {
  it.refuse_surplus(0, "lease list takes no arguments");
  try {
    it.display().leases(it.client().call(pb::LeaseLeasesRequest{}));
  } catch (const call_failed& error) {
    throw command_failed(exit_bad_connection, error.what(), error.detail);
  }
  return exit_success;
}

int lease_keep_alive(context& it) {
  auto id = lease_id(only_argument(it, "lease keep-alive command needs lease ID as argument"));
  it.try_display([](printer& to) { to.keep_alive({}); });
  auto& display = it.display();
  const bool once = it.flags().boolean("once");
  operation_runner runner;
  const auto print = [&](const clients::wire::lease_response& response) {
    runner.post([&, response] {
      display.keep_alive(clients::generated<pb::LeaseKeepAliveResponse>(response));
      it.out.flush();
    });
  };
  const auto result = runner.run(it.client(), [&](clients::connection& to) {
    if (once)
      return clients::renew_lease(to, id, {}, [&](const auto& status, const auto& response) {
        if (status.ok())
          print(response);
        runner.finish(status);
      });
    // The TTL is unknown until the first renewal. Go's client waits this long for it.
    return clients::keep_alive(to, id, to.loop().now() + std::chrono::seconds{5},
                               {.on_renewed = [&](const auto& response, auto) { print(response); },
                                .on_lost = [&](const auto& status) { runner.finish(status); }});
  });
  if (result.ok())
    return exit_success;
  const call_failed failure(result);
  // etcdctl reports an unreachable cluster as an expired lease.
  const bool unreachable = result.tls_failure || (!failure.detail.empty() && !it.how.as_etcdctl());
  const bool expired = result.code == grpc_code::not_found
                       || (result.code == grpc_code::deadline_exceeded && !unreachable);
  if (once || !expired)
    throw command_failed(exit_bad_connection, failure.what(), failure.detail);
  if (it.simple())
    it.out << "lease " << go::hex(id, 16) << " expired or revoked.\n";
  return exit_success;
}

} // namespace troupe::ctl
