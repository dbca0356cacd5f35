#include "actors/lab/network/serve.hpp"

#include "actors/lab/network/addresses.hpp"
#include "actors/lab/network/gateway.hpp"
#include "actors/lab/network/process_host.hpp"
#include "storage/fs/whole_file.hpp"

#include <algorithm>
#include <cctype>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <pthread.h>
#include <stdexcept>
#include <sys/socket.h>

namespace troupe::lab::detail {

namespace {

constexpr std::chrono::seconds stop_timeout{30};

/// Blocks SIGINT and SIGTERM in this thread and in the threads that it starts.
class stop_signals {
public:
  stop_signals() {
    sigemptyset(&signals_);
    sigaddset(&signals_, SIGINT);
    sigaddset(&signals_, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals_, &previous_);
  }

  stop_signals(const stop_signals&) = delete;
  stop_signals& operator=(const stop_signals&) = delete;

  /// Discards the signals that are still pending.
  ~stop_signals() {
    constexpr timespec no_wait{};
    while (sigtimedwait(&signals_, nullptr, &no_wait) > 0)
      continue;
    pthread_sigmask(SIG_SETMASK, &previous_, nullptr);
  }

  void wait() const {
    int received = 0;
    sigwait(&signals_, &received);
  }

  /// Ends `wait`. Thread-safe.
  void interrupt() const {
    pthread_kill(thread_, SIGINT);
  }

private:
  pthread_t thread_ = pthread_self();
  sigset_t signals_{};
  sigset_t previous_{};
};

node_id served_node(const definition& experiment, const std::string& wanted) {
  std::vector<std::string> names;
  for (node_id id = 1; id <= experiment.nodes.size(); ++id) {
    if (experiment.at(id).name == wanted || std::to_string(id) == wanted)
      return id;
    names.push_back(experiment.at(id).name);
  }
  throw std::invalid_argument{
    fmt::format("cannot serve \"{}\": expected one of {}, or an id from 1 to {}", wanted,
                fmt::join(names, ", "), names.size())};
}

void check_options(const definition& experiment, const serve_options& options) {
  if (experiment.store && options.endpoints.empty())
    throw std::invalid_argument{"this experiment uses a Troupe cluster: start one, and pass its "
                                "client addresses with --endpoints"};
  if (!experiment.store && !options.endpoints.empty())
    throw std::invalid_argument{"--endpoints is only for an experiment with a Troupe cluster"};
  for (const auto& name : options.switches)
    if (!experiment.switches.contains(name))
      throw std::invalid_argument{fmt::format("unknown switch \"{}\"", name)};
}

std::string default_directory(const definition& experiment, node_id id) {
  auto name = experiment.name + "-" + experiment.at(id).name;
  std::ranges::replace_if(name, [](unsigned char c) { return !std::isalnum(c) && c != '-'; }, '_');
  return name + ".lab";
}

/// Creates and locks a data directory, and checks that it belongs to the node.
std::unique_ptr<storage::directory_lock> open_directory(const std::string& directory,
                                                        const std::string& identity) {
  storage::posix_file_system files;
  // `make_directory` also sets the mode, which a directory of the user's must keep.
  if (std::filesystem::create_directories(directory))
    files.make_directory(directory);
  auto lock = files.lock_directory(directory);
  const auto owner = storage::read_checked_file(files, directory, "IDENTITY");
  if (!owner)
    storage::write_checked_file(files, directory, "IDENTITY", identity);
  else if (*owner != identity)
    throw std::runtime_error{
      fmt::format("the data directory {} belongs to {}, not to {}; use another --data-dir",
                  directory, *owner, identity)};
  // A killed process may have replaced a value without syncing the directory.
  files.sync_directory(directory);
  return lock;
}

} // namespace

void serve(const definition& experiment, const serve_options& options, std::ostream& out) {
  const auto id = served_node(experiment, options.node);
  check_options(experiment, options);
  const auto addresses = node_addresses(options.peers, experiment.nodes.size());
  const auto& name = experiment.at(id).name;
  const auto directory =
    options.data_dir.empty() ? default_directory(experiment, id) : options.data_dir;

  const stop_signals signals;
  auto listener = listen_tcp(addresses.at(id - 1), {.backlog = SOMAXCONN});
  if (!is_loopback(local_end(listener.get()).host) && !options.allow_unauthenticated)
    throw std::invalid_argument{
      fmt::format("any program that reaches {} could send to the node; use a "
                  "loopback address, or --allow-unauthenticated in a trusted network",
                  to_string(addresses.at(id - 1)))};
  const auto lock = open_directory(directory, identity_of(experiment, id));
  event_log log{out, name};
  log.print("start", fmt::format("listening on {} without authentication; data in {}",
                                 to_string(addresses.at(id - 1)), directory));
  std::optional<std::string> failure;
  {
    const auto on_failure = [&](const std::string& reason) {
      failure = reason;
      signals.interrupt();
    };
    process_host host{experiment,
                      {id, addresses, directory, options.endpoints, options.switches, on_failure},
                      std::move(listener),
                      log};
    signals.wait();
    if (!host.stop(stop_timeout)) {
      log.print("error", fmt::format("exiting: a message handler has not returned for {} s",
                                     stop_timeout.count()));
      std::_Exit(EXIT_FAILURE);
    }
  }
  if (failure)
    throw std::runtime_error{escape_control_characters(name + " failed: " + *failure)};
  log.print("stop", "after a signal");
}

} // namespace troupe::lab::detail
