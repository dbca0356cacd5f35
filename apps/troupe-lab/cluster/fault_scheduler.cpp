#include "apps/troupe-lab/cluster/fault_scheduler.hpp"

#include "actors/runtime/sleep_until.hpp"

namespace troupe::lab_cluster {

fault_scheduler::fault_scheduler(fault_script script, std::uint16_t first_port, run_log& log)
    : cluster_{first_port, log, [this] { was_connected_ = true; }},
      script_thread_{
        [this, all = std::move(script)](const std::stop_token& stop) { run(all, stop); }} {}

void fault_scheduler::run(const fault_script& script, const std::stop_token& stop) {
  using std::chrono::steady_clock;
  while (!was_connected_ && sleep_until(steady_clock::now() + milliseconds{5}, stop)) {
  }
  auto origin = steady_clock::now();
  for (const auto& next : script) {
    sleep_until(origin + next.at, stop);
    const std::scoped_lock lock{mutex_};
    if (stop.stop_requested())
      return;
    summary_.scripted.push_back(next);
    inject_locked(next, stop);
    origin = steady_clock::now() - next.at - next.planned_length();
  }
}

std::string fault_scheduler::inject_locked(const fault& one, const std::stop_token& stop) try {
  summary_.kinds.push_back(one.kind);
  return has_failed_ || stop.stop_requested() ? "" : cluster_.inject(one, stop);
} catch (const std::exception& error) {
  failure_ = fmt::format("the cluster has failed during {}: {}", describe(one), error.what());
  has_failed_ = true;
  return "";
}

void fault_scheduler::throw_if_failed() const {
  if (has_failed_)
    throw cluster_error{failure_};
}

std::string fault_scheduler::inject(const fault& one) {
  const std::scoped_lock lock{mutex_};
  auto hit = inject_locked(one, finished_.get_token());
  throw_if_failed();
  return hit;
}

void fault_scheduler::calm() {
  script_thread_.request_stop();
  const std::scoped_lock lock{mutex_};
  throw_if_failed();
}

fault_scheduler::summary fault_scheduler::finish() {
  finished_.request_stop();
  calm();
  const std::scoped_lock lock{mutex_};
  cluster_.recover(); // A member that has failed, as on a full disk, is not the program's fault.
  summary_.was_connected = was_connected_;
  return summary_;
}

} // namespace troupe::lab_cluster
