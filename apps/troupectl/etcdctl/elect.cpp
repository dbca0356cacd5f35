#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection/operation_runner.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/holding.hpp"

#include <atomic>
#include <ostream>

namespace troupe::ctl {

const std::vector<flag> elect_flags{
  {"listen", flag_kind::boolean, "false",
   "Print each leader of the election instead of campaigning", 'l'},
};

namespace {

constexpr std::int64_t session_ttl_seconds = 60;

/// Prints each value of each leader, until a signal comes.
int observe(context& it) {
  auto& display = it.display();
  keep_signals();
  auto& client = it.client();
  operation_runner runner;
  std::atomic<bool> canceled = false;
  interrupt on_signal([&] {
    canceled = true;
    client.cancel();
    runner.finish({});
  });
  const auto print = [&](const clients::wire::range_response& leader) {
    if (leader.entries.empty())
      return;
    runner.post([&, leader] {
      display.get(clients::generated<pb::RangeResponse>(leader));
      it.out.flush();
    });
  };
  try {
    // The observer would wait forever for a cluster that cannot be reached.
    client.call(clients::generated<pb::RangeRequest>(clients::first_in_queue(it.arguments[0])),
                client::no_timeout);
    const auto result = runner.run(client, [&](clients::connection& to) {
      return clients::observe_queue(to, it.arguments[0], print,
                                    [&](const auto& status) { runner.finish(status); });
    });
    if (!result.ok())
      throw call_failed(result);
  } catch (const call_failed&) {
    if (!canceled)
      throw;
  }
  return exit_success;
}

int campaign(context& it) {
  auto& display = it.display();
  it.try_display([](printer& to) { to.get({}); });
  holding hold(it);
  hold.acquire(it.arguments[0], session_ttl_seconds, it.arguments[1]);
  display.get(hold.read_key());
  it.out.flush();
  if (hold.wait_for_end() == holding::end::lost)
    throw command_failed(exit_error, "elect: session expired", hold.connection_problem());
  hold.release();
  return exit_success;
}

} // namespace

int elect(context& it) {
  auto count = it.arguments.size();
  bool listen = it.flags().boolean("listen");
  require_usage(count == 1 || count == 2,
                "elect takes one election name argument and an optional proposal argument");
  require_usage(count != 1 || listen, "no proposal argument but -l not set");
  require_usage(count != 2 || !listen, "proposal given but -l is set");
  return listen ? observe(it) : campaign(it);
}

} // namespace troupe::ctl
