#include "apps/troupe-lab/cluster/fault_scheduler.hpp"

#include "actors/runtime/sleep_until.hpp"

namespace troupe::lab_cluster {

using std::chrono::steady_clock;

void fault_scheduler::summary::merge(const summary& other) {
  if (other.scripted.size() > scripted.size())
    scripted = other.scripted;
  outcomes.append_range(other.outcomes);
  was_connected = was_connected || other.was_connected;
  was_calm_twice = was_calm_twice || other.was_calm_twice;
}

fault_scheduler::fault_scheduler(fault_script script, const cluster_settings& settings,
                                 run_log& log)
    : script_{std::move(script)}, cluster_{settings, log, [this] { was_connected_ = true; }} {}

void fault_scheduler::run(const std::stop_token& stop) {
  while (!was_connected_ && sleep_until(steady_clock::now() + milliseconds{5}, stop)) {
  }
  auto origin = steady_clock::now();
  for (std::size_t begun = 0; const auto& next : script_) {
    sleep_until(origin + next.at, stop);
    const std::scoped_lock lock{mutex_};
    if (stop.stop_requested())
      return;
    if (++begun > summary_.scripted.size())
      summary_.scripted.push_back(next);
    inject_locked(next, stop);
    origin = steady_clock::now() - next.at - next.planned_length();
  }
}

std::string fault_scheduler::inject_locked(const fault& one, const std::stop_token& stop) try {
  if (has_failed_ || is_suspended_ || stop.stop_requested())
    return "";
  is_calm_ = false;
  std::unique_lock lock{outage_mutex_};
  fault_start_ = steady_clock::now();
  lock.unlock();
  summary_.outcomes.push_back(cluster_.inject(one, stop));
  const auto total = outage();
  lock.lock();
  past_outage_ = total;
  fault_start_ = steady_clock::time_point::max();
  return summary_.outcomes.back().text;
} catch (const std::exception& error) {
  failure_ = fmt::format("the cluster has failed during {}: {}", describe(one), error.what());
  has_failed_ = true;
  return "";
}

milliseconds fault_scheduler::outage() const {
  const std::scoped_lock lock{outage_mutex_};
  const auto now = steady_clock::now();
  const auto current = std::chrono::ceil<milliseconds>(now - std::min(now, fault_start_));
  return past_outage_ + (current > std::chrono::seconds{10} ? 2 * current : current);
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

void fault_scheduler::stop_script() {
  script_thread_ = {};
  throw_if_failed();
}

void fault_scheduler::calm() {
  const std::scoped_lock script_lock{script_mutex_};
  stop_script();
  const std::scoped_lock lock{mutex_};
  summary_.was_calm_twice = std::exchange(is_calm_, !script_.empty()) || summary_.was_calm_twice;
}

void fault_scheduler::resume() {
  const std::scoped_lock script_lock{script_mutex_};
  stop_script();
  const std::scoped_lock lock{mutex_};
  is_calm_ = false;
  if (!finished_.stop_requested() && !is_suspended_)
    script_thread_ = std::jthread{[this](const std::stop_token& stop) { run(stop); }};
}

void fault_scheduler::set_suspended(bool is_suspended) {
  const std::scoped_lock script_lock{script_mutex_};
  stop_script();
  const std::scoped_lock lock{mutex_};
  is_suspended_ = is_suspended;
  is_suspended ? cluster_.stop_all() : cluster_.recover();
}

fault_scheduler::summary fault_scheduler::finish() {
  finished_.request_stop();
  const std::scoped_lock script_lock{script_mutex_};
  stop_script();
  const std::scoped_lock lock{mutex_};
  throw_if_failed();
  if (!is_suspended_)
    cluster_.recover(); // A member that has failed, as on a full disk, is not the program's fault.
  summary_.was_connected = was_connected_;
  return summary_;
}

} // namespace troupe::lab_cluster
