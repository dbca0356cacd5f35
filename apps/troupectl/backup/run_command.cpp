// `troupectl backup run`: its flags and metrics.

#include "actors/diagnostics/metrics/family_writer.hpp"
#include "actors/runtime/sleep_until.hpp"
#include "apps/troupectl/backup/backup_files.hpp"
#include "apps/troupectl/backup/backup_recorder.hpp"
#include "apps/troupectl/backup/commands.hpp"
#include "apps/troupectl/backup/metrics_listener.hpp"
#include "apps/troupectl/encryption/key_flags.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/target/s3_target.hpp"

#include <csignal>
#include <prometheus/text_serializer.h>

namespace troupe::ctl {

namespace {

const std::vector<flag> backup_run_flags{
  {"accept-cluster", flag_kind::text, "",
   "Another cluster that may continue the backup on a new timeline, as the refusal names it"},
  {"base-interval", flag_kind::text, "6h", "Time between full copies of the store"},
  encrypt_to_flag,
  {"interval", flag_kind::text, "1s", "Time between writes of changes"},
  {"keep", flag_kind::text, "",
   "How long a moment stays restorable (default: the backup's stored value, at first 7d)"},
  {"listen-metrics", flag_kind::text, "", "Address for /metrics over HTTP, as [HOST]:PORT"},
  {"to", flag_kind::text, "", "Location of the backup: a directory or s3://BUCKET/PREFIX"},
};

/// Computes the ages at each scrape, so they also grow while the recorder is blocked.
class recorder_metrics {
public:
  explicit recorder_metrics(std::chrono::milliseconds base_interval)
      : base_interval_(base_interval) {}

  std::string page() const {
    const auto seconds_since = [](std::int64_t time_ms) {
      return static_cast<double>(uptime_ms() - time_ms) / 1000;
    };
    metrics::family_writer out;
    out.gauge("troupe_backup_age_seconds", "Time since the backup last had every write.",
              seconds_since(status.complete_until_ms));
    out.gauge("troupe_backup_base_age_seconds", "Time since the newest base was stored.",
              seconds_since(status.base_stored_ms));
    out.gauge("troupe_backup_base_interval_seconds", "The value of --base-interval.",
              base_interval_.count());
    out.gauge("troupe_backup_expiry_failing", "1 if the last expiry or merge of files failed.",
              status.expiry_failing ? 1 : 0);
    out.gauge("troupe_backup_revision", "The last revision in the backup.",
              static_cast<double>(status.revision));
    out.counter("troupe_backup_gaps_total", "Gaps that required a new base.", status.gaps);
    out.counter("troupe_backup_failures_total", "Failed attempts to read or store data.",
                status.failures + s3_retried_attempts());
    out.counter("troupe_backup_clock_steps_total", "Steps of the wall clock.", status.clock_steps);
    return prometheus::TextSerializer{}.Serialize(out.take());
  }

  recorder_status status;

private:
  const std::chrono::duration<double> base_interval_;
};

recorder_settings recorder_settings_of(const context& it) {
  recorder_settings settings{backup_location(it, "to"), period_flag(it, "interval"),
                             period_flag(it, "base-interval"), keyring_of(it.flags())};
  if (it.flags().given("keep"))
    settings.keep = period_flag(it, "keep");
  require_usage(settings.interval <= std::chrono::hours{1}, "--interval must be at most 1h");
  if (it.flags().given("accept-cluster"))
    settings.accepted = parse_accepted_cluster(it.flags().text("accept-cluster"));
  return settings;
}

std::jthread export_metrics(const std::string& text, const recorder_metrics& exported) {
  const auto address = parse_host_port(text.starts_with(':') ? "0.0.0.0" + text : text);
  if (!address)
    refuse_usage("--listen-metrics must be HOST:PORT or :PORT");
  try {
    return listen_for_scrapes(*address, [&exported] { return exported.page(); });
  } catch (const std::runtime_error&) {
    throw command_failed(exit_error, "cannot listen on " + text
                                       + ": the port is in use, or the address is not local");
  }
}

int backup_run(context& it) {
  const auto settings = recorder_settings_of(it);
  scratch_directory();
  // May prompt for a password. Afterwards other threads can call it.
  it.connection();
  std::signal(SIGPIPE, SIG_IGN);
  std::stop_source finish;
  std::stop_source stop;
  interrupt_on_hangup();
  const interrupt on_signal([&] {
    finish.request_stop();
    sleep_until(std::chrono::steady_clock::now() + std::chrono::seconds{3}, stop.get_token());
    stop.request_stop();
  });
  recorder_metrics exported{settings.base_interval};
  const auto& address = it.flags().text("listen-metrics");
  const auto listener = address.empty() ? std::jthread{} : export_metrics(address, exported);
  const bool complete =
    record_backup(it, settings, exported.status, finish.get_token(), stop.get_token());
  stop.request_stop();
  if (!complete)
    throw command_failed(
      exit_error, "stopped before the last writes were stored; the next run resumes with them");
  return exit_success;
}

} // namespace

command backup_run_command() {
  return {
    "backup run",
    "--to <location> [options]",
    "Stores a base, and then the changes of every second",
    backup_run,
    backup_run_flags,
    "backup run --to=/var/backups/troupe\n"
    "backup run --to=s3://backups/prod --keep=30d --listen-metrics=127.0.0.1:2382",
    "Runs until it is interrupted, and resumes an existing backup. With authentication, it needs\n"
    "the root role. S3 is configured by the AWS_* variables. A base passes through $TMPDIR, or\n"
    "/var/tmp. From etcd, users and roles are stored only with each base, and v2 keys never."};
}

} // namespace troupe::ctl
