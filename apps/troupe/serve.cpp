#include "apps/troupe/serve.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/client/dial/address.hpp"
#include "actors/net/port/host_and_port.hpp"
#include "actors/node/config/console_listeners.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/node/node.hpp"
#include "actors/runtime/log/file_output.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/log/rotating_file.hpp"
#include "actors/runtime/log/unlimited_log.hpp"
#include "actors/runtime/resources/cgroup.hpp"
#include "actors/runtime/resources/thread_defaults.hpp"
#include "apps/console/embedded_files.hpp"
#include "apps/troupe/discovery/discovery.hpp"
#include "apps/troupe/discovery/srv_discovery.hpp"
#include "apps/troupe/process/allocator.hpp"
#include "apps/troupe/process/thread_limit.hpp"
#include "apps/troupe/process/watchdog.hpp"
#include "apps/troupe/version.hpp"
#include "messages/version.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fmt/format.h>
#include <system_error>
#include <systemd/sd-daemon.h>
#include <thread>
#include <unistd.h>

namespace troupe {

namespace {

/// How long open calls may take to end after the first signal.
constexpr std::chrono::seconds drain_time{5};

/// etcd serves nobody before there is a leader that has heard of this member; here, what needs none
/// is served after this.
constexpr std::chrono::seconds readiness_patience{7};

sigset_t end_signals() {
  sigset_t result;
  sigemptyset(&result);
  sigaddset(&result, SIGINT);
  sigaddset(&result, SIGTERM);
  return result;
}

bool has_pending_end_signal() {
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1;
}

/// Returns whether a node or relay is ready within `readiness_patience`, and before an end signal.
template <class Server>
bool await_ready_or_signal(Server& server) {
  constexpr std::chrono::milliseconds slice{100};
  for (auto waited = slice; !has_pending_end_signal() && waited <= readiness_patience;
       waited += slice)
    if (server.await_ready(slice))
      return true;
  return false;
}

/// Waits for the first signal; the next one has its default effect: the process ends at once.
int wait_for_end() {
  auto awaited = end_signals();
  int received = 0;
  sigwait(&awaited, &received);
  std::signal(SIGINT, SIG_DFL);
  std::signal(SIGTERM, SIG_DFL);
  pthread_sigmask(SIG_UNBLOCK, &awaited, nullptr);
  return received;
}

/// Takes signals while the node starts, which can take long: a large state may be read as a whole.
/// They have their default effect, which loses nothing. systemd hears that the start goes on.
class start_guard {
public:
  /// @param removed a signal is not from outside once this is set.
  explicit start_guard(const std::atomic<bool>& removed)
      : removed_(removed), thread_([this] { watch(); }) {}

  /// From here on signals wait for `wait_for_end`.
  ~start_guard() {
    over_ = true;
    thread_.join();
  }

private:
  void watch() {
    const auto awaited = end_signals();
    constexpr timespec pause{.tv_sec = 0, .tv_nsec = 10'000'000};
    for (unsigned pauses = 1; !over_ && !removed_; ++pauses) {
      if (const int received = sigtimedwait(&awaited, nullptr, &pause); received > 0)
        return pass_on(received);
      if (pauses % 500 == 0)
        sd_notify(0, "EXTEND_TIMEOUT_USEC=60000000");
    }
  }

  void pass_on(int received) {
    if (!removed_) {
      log::warn("received signal while starting", {{"signal", std::int64_t{received}}});
      log::flush();
      std::signal(received, SIG_DFL);
      const auto awaited = end_signals();
      pthread_sigmask(SIG_UNBLOCK, &awaited, nullptr);
    }
    kill(getpid(), received);
    // The first process of a container ignores what it sends itself.
    if (!removed_)
      std::_Exit(128 + received);
  }

  const std::atomic<bool>& removed_;
  std::atomic<bool> over_ = false;
  std::thread thread_;
};

std::string text_of(const listen_address& one) {
  return one.unix_path.empty() ? to_string(host_and_port{one.host, one.port}) : one.unix_path;
}

std::vector<std::string> texts_of(const std::vector<listen_address>& addresses) {
  std::vector<std::string> result;
  for (const auto& one : addresses)
    result.push_back(fmt::format("{}{}://{}", one.unix_path.empty() ? "http" : "unix",
                                 one.tls ? "s" : "", text_of(one)));
  return result;
}

void start_logging(const log::settings& wanted,
                   const std::optional<log::rotation_settings>& rotation) {
  if (!rotation)
    return log::configure(wanted);
  log::configure(wanted, [&](const std::string& path) -> log::line_writer {
    auto file = std::make_shared<log::rotating_file>(path, *rotation, [](const std::string& error) {
      log::warn("log rotation failed", {{"error", error}});
    });
    return [file](std::string_view line) { file->write(line); };
  });
}

void log_first_line(const node_config& node) {
  log::info("starting Troupe", {{"troupe-version", troupe_version()},
                                {"troupe-commit", git_commit()},
                                {"name", node.name},
                                {"listen-client-urls", texts_of(node.listen_client)},
                                {"listen-peer-urls", texts_of(node.listen_peer)},
                                {"advertise-client-urls", node.advertise_client_urls},
                                {"initial-advertise-peer-urls", node.advertise_peer_urls}});
}

/// Lowers the default budget to fit a cgroup memory limit. An explicit budget stays.
std::uint64_t choose_memory_budget(const options::server_options& wanted) {
  const auto configured = wanted.node.memory_budget_bytes;
  const auto limit = cgroup::memory_limit();
  if (!limit)
    return configured;
  const auto budget = wanted.memory_budget_is_set
                        ? configured
                        : memory_plan::member_budget_within(*limit, configured);
  if (budget != configured)
    log::info("lowered the default memory budget to fit the cgroup memory limit",
              {{"memory-budget-bytes", budget}, {"cgroup-memory-limit-bytes", *limit}});
  if (budget > memory_plan::max_member_budget(*limit))
    log::warn("the cgroup memory limit is less than three times the memory budget plus 256 MiB; "
              "the process may run out of memory under load",
              {{"memory-budget-bytes", budget}, {"cgroup-memory-limit-bytes", *limit}});
  return budget;
}

/// Sizes the pools whose defaults in `thread_config` are constants. The node sizes the others.
thread_config choose_threads(const options::server_options& wanted, std::uint64_t budget) {
  const auto defaults = thread_defaults_for(available_cpus());
  auto threads = wanted.node.threads;
  threads.point_readers = defaults.point_readers;
  threads.password_workers = defaults.password_workers;
  if (!wanted.client_io_threads_is_set)
    threads.edge_systems = io_threads_within(budget, memory_plan::member_budget_per_io_thread,
                                             defaults.client_io_threads);
  return threads;
}

void log_start(const options::server_options& wanted, const node_config& node) {
  for (const auto& one : wanted.notices)
    log::write_unlimited(one.at, one.message, one.with);
  log::info("starting an etcd server",
            {{"etcd-version", etcd_version},
             {"troupe-commit", git_commit()},
             {"name", node.name},
             {"data-dir", node.data_dir},
             {"wal-dir", node.wal_dir},
             {"heartbeat-interval", std::chrono::milliseconds{node.heartbeat_interval_ms}},
             {"election-timeout", std::chrono::milliseconds{node.election_timeout_ms}},
             {"listen-peer-urls", texts_of(node.listen_peer)},
             {"listen-client-urls", texts_of(node.listen_client)},
             {"listen-client-http-urls", texts_of(node.listen_client_http)},
             {"initial-advertise-peer-urls", node.advertise_peer_urls},
             {"advertise-client-urls", node.advertise_client_urls},
             {"initial-cluster", wanted.initial_cluster},
             {"initial-cluster-state", node.join_existing ? "existing" : "new"},
             {"initial-cluster-token", node.cluster_token},
             {"quota-backend-bytes", node.quota_bytes},
             {"max-txn-ops", node.max_txn_ops},
             {"max-request-bytes", node.max_request_bytes},
             {"max-response-bytes", node.max_response_bytes},
             {"max-txn-read-keys", node.max_txn_read_keys},
             {"max-txn-read-bytes", node.max_txn_read_bytes},
             {"memory-budget-bytes", node.memory_budget_bytes},
             {"auto-compaction-period", node.auto_compaction.period},
             {"auto-compaction-revisions", node.auto_compaction.revisions}});
}

void log_client_listeners(const std::vector<listen_address>& addresses, const char* traffic) {
  for (const auto& address : addresses)
    log::info(address.tls ? "serving client traffic securely"
                          : "serving client traffic insecurely; this is strongly discouraged!",
              {{"traffic", traffic}, {"address", text_of(address)}});
}

void log_console(const std::vector<listen_address>& addresses, const node_config& config) {
  for (auto address : addresses) {
    if (!serves_console(config, address))
      continue;
    if (!address.unix_path.empty()) {
      log::info("serving the console", {{"address", address.unix_path}});
      continue;
    }
    // A browser cannot open a wildcard address.
    if (is_wildcard(address.host))
      address.host = "localhost";
    log::info("serving the console", {{"url", texts_of({address}).front() + "/console/"}});
  }
}

void log_serving(const node& running, const node_config& config) {
  for (const auto& address : config.listen_peer)
    log::info("serving peer traffic", {{"address", text_of(address)}});
  log::info("now serving peer/client/metrics",
            {{"local-member-id", fmt::format("{:x}", running.id().value)},
             {"cluster-id", fmt::format("{:x}", running.cluster().value)},
             {"initial-advertise-peer-urls", config.advertise_peer_urls},
             {"listen-client-urls", texts_of(running.client_addresses())}});
  log::info("ready to serve client requests");
  log::info("grpc service status changed", {{"service", ""}, {"status", "SERVING"}});
  log_client_listeners(running.client_addresses(),
                       config.listen_client_http.empty() ? "grpc+http" : "grpc");
  log_client_listeners(running.http_addresses(), "http");
  for (const auto& address : running.metrics_addresses())
    log::info("serving metrics", {{"address", text_of(address)}});
  if (auto addresses = texts_of(running.subscription_addresses()); !addresses.empty())
    log::info("serving local watch subscriptions", {{"listen-subscription-urls", addresses}});
  log_console(config.listen_client_http.empty() ? running.client_addresses()
                                                : running.http_addresses(),
              config);
}

/// A relay needs little memory beside its budget, so it may take more of a cgroup limit.
std::uint64_t choose_memory_budget(const options::relay_options& wanted) {
  const auto configured = wanted.relay.memory_budget_bytes;
  const auto limit = cgroup::memory_limit();
  if (!limit || wanted.memory_budget_is_set)
    return configured;
  return std::clamp(*limit / 2, relay_config::min_memory_budget_bytes, configured);
}

/// The default data directory is in the working directory, which is / for a service.
void check_working_directory(const std::filesystem::path& data_dir) {
  if (std::error_code error; data_dir.has_parent_path() || std::filesystem::exists(data_dir, error)
                             || ::access(".", W_OK) == 0)
    return;
  const auto cause = std::generic_category().message(errno);
  throw options::option_error(
    1, fmt::format("cannot create the data directory {}: {}; set --data-dir, or data-dir in the "
                   "configuration file, which overrides flags and variables",
                   std::filesystem::absolute(data_dir).string(), cause));
}

[[noreturn]] void end_now(const std::string& reason) {
  log::fatal("stopping the server after a fatal error", {{"error", reason}});
  log::flush();
  std::_Exit(1);
}

} // namespace

void notify_ready() {
  thread_limit::end_startup();
  log::info("notifying init daemon");
  if (const int result = sd_notify(0, "READY=1"); result < 0)
    log::error("failed to notify systemd for readiness",
               {{"error", std::generic_category().message(-result)}});
  else
    log::info("successfully notified init daemon");
}

void block_end_signals() {
  auto blocked = end_signals();
  pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
}

int serve(const options::server_options& wanted) {
  start_logging(wanted.log, wanted.log_rotation);
  auto config = wanted.node;
  const auto console_files = console::embedded_files();
  config.console_files.assign(console_files.begin(), console_files.end());
  log_first_line(config);
  check_working_directory(config.data_dir);
  config.memory_budget_bytes = choose_memory_budget(wanted);
  config.threads = choose_threads(wanted, config.memory_budget_bytes);
  log_start(wanted, config);
  config.on_fatal = end_now;
  // Ends as by a signal: sigwait takes it.
  std::atomic<bool> removed{false};
  config.on_removed = [&removed] {
    removed = true;
    kill(getpid(), SIGTERM);
  };
  auto running = [&] {
    const start_guard guard{removed};
    discover_cluster(wanted.discovery, config);
    return node::launch(config);
  }();
  start_allocator_thread();
  storage::pinned_paths pins;
  pins.pin(config.data_dir);
  const watchdog pings{*running};
  if (await_ready_or_signal(*running))
    log::info("published local member to cluster through raft",
              {{"local-member-id", fmt::format("{:x}", running->id().value)},
               {"cluster-id", fmt::format("{:x}", running->cluster().value)}});
  else
    log::warn("the member has no leader yet or is still catching up; serving only requests that "
              "need no leader");
  log_serving(*running, config);
  notify_ready();
  auto received = wait_for_end();
  sd_notify(0, "STOPPING=1");
  if (removed) {
    log::warn("server error",
              {{"error", "the member has been permanently removed from the cluster"}});
    log::warn("data-dir used by this member must be removed", {{"data-dir", config.data_dir}});
  } else {
    log::info("received signal; shutting down",
              {{"signal", received == SIGINT ? "interrupt" : "terminated"}});
  }
  log::info("closing etcd server", {{"name", config.name}, {"data-dir", config.data_dir}});
  running->shutdown(drain_time);
  running.reset();
  stamp_stopped_member(config.data_dir, pins);
  log::info("closed etcd server", {{"name", config.name}, {"data-dir", config.data_dir}});
  return 0;
}

int serve(const options::relay_options& wanted) {
  start_logging(wanted.log, wanted.log_rotation);
  auto config = wanted.relay;
  config.memory_budget_bytes = choose_memory_budget(wanted);
  if (!wanted.client_io_threads_is_set)
    config.client_io_threads =
      io_threads_within(config.memory_budget_bytes, memory_plan::relay_budget_per_io_thread,
                        thread_defaults_for(available_cpus()).client_io_threads);
  config.on_fatal = end_now;
  log::info("starting a Troupe relay", {{"troupe-version", troupe_version()},
                                        {"troupe-commit", git_commit()},
                                        {"prefixes", config.prefixes},
                                        {"user", config.user},
                                        {"memory-budget-bytes", config.memory_budget_bytes}});
  for (const auto& one : wanted.notices)
    log::write(one.at, one.message, one.with);
  if (wanted.srv)
    discover_endpoints(*wanted.srv, wanted.insecure_discovery, config);
  // Events pass through a relay quickly. Freed pages that it kept would exceed its budget.
  set_allocator_decay(std::chrono::milliseconds{200});
  auto running = relay::launch(config);
  const watchdog pings;
  log::info("relay is listening",
            {{"endpoints", dial::redacted(config.endpoints)},
             {"listen-client-urls", texts_of(running->client_addresses())},
             {"listen-metrics-urls", texts_of(running->metrics_addresses())},
             {"listen-subscription-urls", texts_of(running->subscription_addresses())}});
  if (await_ready_or_signal(*running))
    log::info("ready to serve client requests");
  else
    log::warn("the relay has no upstream watch yet; it reports unhealthy and keeps trying");
  // Scripts for etcd's proxy wait for these.
  for (const auto* message : {"listening for gRPC proxy client requests", "started gRPC proxy"})
    log::info(message, {{"address", text_of(running->client_addresses().front())}});
  notify_ready();
  const auto received = wait_for_end();
  sd_notify(0, "STOPPING=1");
  log::info("received signal; shutting down",
            {{"signal", received == SIGINT ? "interrupt" : "terminated"}});
  running->shutdown(drain_time);
  log::info("closed the relay");
  return 0;
}

} // namespace troupe
