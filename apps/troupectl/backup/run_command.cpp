// `troupectl backup run`: its flags and metrics.

#include "actors/api/metrics/family_writer.hpp"
#include "actors/runtime/port/host_and_port.hpp"
#include "apps/troupectl/backup/backup_files.hpp"
#include "apps/troupectl/backup/backup_recorder.hpp"
#include "apps/troupectl/backup/time_text.hpp"
#include "apps/troupectl/commands/added.hpp"
#include "apps/troupectl/go_text.hpp"
#include "apps/troupectl/interrupt.hpp"

#include <csignal>
#include <fmt/format.h>
#include <prometheus/exposer.h>

namespace troupe::ctl {

const std::vector<flag> backup_run_flags{
  {"accept-cluster", flag_kind::text, "",
   "Hexadecimal ID of another cluster that may continue the backup on a new timeline"},
  {"base-interval", flag_kind::text, "6h", "Time between full copies of the store"},
  {"interval", flag_kind::text, "1s", "Time between writes of changes"},
  {"keep", flag_kind::text, "7d", "How long a moment stays restorable"},
  {"listen-metrics", flag_kind::text, "", "Address for /metrics over HTTP, as [HOST]:PORT"},
  {"to", flag_kind::text, "", "Location of the backup: a directory or s3://BUCKET/PREFIX"},
};

namespace {

/// Computes the age at each scrape, so it also grows while the recorder is blocked.
class recorder_metrics final : public prometheus::Collectable {
public:
  std::vector<prometheus::MetricFamily> Collect() const override {
    const std::int64_t until_ms = status.complete_until_ms;
    const auto age_ms = wall_clock_ms() - (until_ms != 0 ? until_ms : started_ms_);
    metrics::family_writer out;
    out.gauge("troupe_backup_age_seconds", "Time since the backup last had every write.",
              static_cast<double>(age_ms) / 1000);
    out.gauge("troupe_backup_revision", "The last revision in the backup.",
              static_cast<double>(status.revision));
    out.counter("troupe_backup_gaps_total", "Gaps that required a new base.", status.gaps);
    out.counter("troupe_backup_failures_total", "Failed attempts to read or store data.",
                status.failures);
    return out.take();
  }

  recorder_status status;

private:
  const std::int64_t started_ms_ = wall_clock_ms();
};

std::chrono::milliseconds period_flag(const context& it, std::string_view name) {
  const auto& text = it.flags().text(name);
  const auto period = parse_period(text);
  if (!period || period->count() == 0)
    throw command_failed(
      exit_bad_arguments,
      fmt::format("--{} must be a positive duration such as 30s, 6h or 7d, not {}", name,
                  go::quote(text)));
  return *period;
}

recorder_settings recorder_settings_of(const context& it) {
  recorder_settings settings{backup_location(it, "to"), period_flag(it, "interval"),
                             period_flag(it, "base-interval"), period_flag(it, "keep")};
  if (settings.interval > std::chrono::hours{1})
    throw command_failed(exit_bad_arguments, "--interval must be at most 1h");
  if (it.flags().given("accept-cluster")) {
    const auto id = go::parse_uint(it.flags().text("accept-cluster"), 16);
    if (!id.problem.empty())
      throw command_failed(exit_bad_arguments, "--accept-cluster must be a hexadecimal cluster ID");
    settings.accepted_cluster = id.value;
  }
  return settings;
}

std::unique_ptr<prometheus::Exposer> listen_for_scrapes(const std::string& text) {
  const auto address = parse_host_port(text.starts_with(':') ? "0.0.0.0" + text : text);
  if (!address)
    throw command_failed(exit_bad_arguments, "--listen-metrics must be HOST:PORT or :PORT");
  try {
    return std::make_unique<prometheus::Exposer>(to_string(*address));
  } catch (const std::runtime_error&) {
    throw command_failed(exit_error, "cannot listen on " + text
                                       + ": the port is in use, or the address is not local");
  }
}

/// Gives the recorder a moment to store the writes that preceded a signal.
void wait_for_last_segment(const recorder_status& status) {
  using namespace std::chrono_literals;
  const auto signaled_ms = wall_clock_ms();
  const auto deadline = std::chrono::steady_clock::now() + 3s;
  while (status.complete_until_ms != 0 && status.complete_until_ms <= signaled_ms
         && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(10ms);
}

} // namespace

int backup_run(context& it) {
  const auto settings = recorder_settings_of(it);
  scratch_directory();
  // May prompt for a password. Afterwards other threads can call it.
  it.connection();
  std::signal(SIGPIPE, SIG_IGN);
  std::stop_source stop;
  const auto exported = std::make_shared<recorder_metrics>();
  const interrupt on_signal([&] {
    wait_for_last_segment(exported->status);
    stop.request_stop();
  });
  std::unique_ptr<prometheus::Exposer> listener;
  if (const auto& address = it.flags().text("listen-metrics"); !address.empty()) {
    listener = listen_for_scrapes(address);
    listener->RegisterCollectable(exported);
  }
  record_backup(it, settings, exported->status, stop.get_token());
  return exit_success;
}

} // namespace troupe::ctl
