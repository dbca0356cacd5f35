#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/holding.hpp"
#include "apps/troupectl/system/process.hpp"

#include <ostream>

namespace troupe::ctl {

const std::vector<flag> lock_flags{
  {"ttl", flag_kind::integer, "10",
   "TTL of the lock's lease in seconds; the lock is released this long after a crash"},
  {.name = "permits",
   .kind = flag_kind::integer,
   .preset = "1",
   .help = "Allow this many holders at a time, if they all pass the same number",
   .added = true},
  {.name = "shared",
   .kind = flag_kind::boolean,
   .preset = "false",
   .help = "Take a read lock, which any number of --shared holders can hold at a time",
   .added = true},
};

namespace {

clients::lock_mode lock_mode_of(const flag_values& flags) {
  using clients::lock_mode;
  if (!flags.given("permits"))
    return flags.given("shared") && flags.boolean("shared") ? lock_mode::reader() : lock_mode{};
  require_usage(!flags.boolean("shared"), "--shared and --permits cannot be combined");
  const auto permits = flags.integer("permits");
  if (permits < 1 || permits > lock_mode::unlimited)
    refuse_usage("--permits must be between 1 and " + std::to_string(lock_mode::unlimited));
  return lock_mode::semaphore(static_cast<int>(permits));
}

/// Runs the program while we hold; its exit code is ours.
void run_holding(context& it, holding& hold) {
  const auto loss = it.how.as_etcdctl() ? std::stop_token{} : hold.loss();
  auto end = run_program({it.arguments.begin() + 1, it.arguments.end()},
                         {"ETCD_LOCK_KEY=" + hold.entry().key,
                          "ETCD_LOCK_REV=" + std::to_string(hold.entry().held_since)},
                         loss);
  const std::string lost =
    "lost the lock while the command ran: its lease ended, or its key was deleted";
  if (loss.stop_requested())
    throw command_failed(exit_error, lost, hold.connection_problem());
  if (end.problem.empty()) {
    if (!hold.release() && !it.how.as_etcdctl())
      throw command_failed(exit_error, lost);
    return;
  }
  try {
    hold.release();
  } catch (const call_failed&) {
    // The program's failure says more, and the key ends with its lease.
  }
  bool never_ran = end.code < 0 && !end.problem.starts_with("signal: ");
  throw command_failed(never_ran ? exit_error : end.code & 0xff, end.problem);
}

} // namespace

int lock(context& it) {
  require_usage(!it.arguments.empty(),
                "lock takes a lock name argument and an optional command to execute");
  const auto mode = lock_mode_of(it.flags());
  auto& display = it.display();
  if (it.arguments.size() == 1)
    it.try_display([](printer& to) { to.get({}); });
  holding hold(it);
  hold.acquire(it.arguments[0], it.flags().integer("ttl"), "", mode);
  if (it.arguments.size() > 1) {
    run_holding(it, hold);
    return exit_success;
  }
  auto own = hold.read_key();
  if (own.kvs().empty())
    throw command_failed(exit_error, "lock lost on init");
  display.get(own);
  it.out.flush();
  if (hold.wait_for_end() == holding::end::lost)
    throw command_failed(exit_error, "session expired", hold.connection_problem());
  hold.release();
  return exit_success;
}

} // namespace troupe::ctl
