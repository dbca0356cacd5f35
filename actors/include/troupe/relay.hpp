#pragma once

#include "actors/node/launch_error.hpp"
#include "actors/node/node_config.hpp"
#include "actors/watch/subscription.hpp"
#include "actors/watch/watch_interest.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// TLS settings of a relay's connections to its endpoints. The paths name PEM files.
struct upstream_tls_config {
  /// Verifies the endpoints. Empty: the system's CAs.
  std::filesystem::path ca = {};
  /// The relay's client certificate. Forwarded calls never run as its common name.
  std::filesystem::path certificate = {};
  std::filesystem::path key = {};
  bool skip_verify = false;
  /// If not empty, the endpoints need a certificate for this name instead of one for their host.
  std::string server_name = {};
};

/// The settings of a relay. Every default is that of `troupe relay`, except for the addresses.
struct relay_config {
  static constexpr std::uint64_t min_memory_budget_bytes = std::uint64_t{16} << 20;

  /// Client URLs of one cluster (Troupe or etcd), or of relays in front of it. At least one.
  std::vector<std::string> endpoints = {};
  /// The relay holds one upstream watch per prefix, and serves watches within them. None: all keys.
  std::vector<std::string> prefixes = {};

  /// gRPC and HTTP. At least one. The default is a free port on loopback.
  std::vector<listen_address> listen_client = {{"127.0.0.1", 0}};
  /// Replace every member's client URLs in MemberList responses, so that clients which sync their
  /// endpoints stay on relays. None: responses are not changed.
  std::vector<std::string> advertise_client_urls = {};
  /// Further listeners, for metrics and health only.
  std::vector<listen_address> listen_metrics = {};
  /// Loopback addresses for remote subscriptions (actors/watch/remote_subscription.hpp).
  std::vector<listen_address> listen_subscription = {};
  /// For the listeners that have `listen_address::tls`. A client's certificate names no user.
  std::optional<tls::tls_options> client_tls = {};

  upstream_tls_config upstream_tls = {};
  /// The user of the upstream watches, who must be able to read the prefixes. No call of a client
  /// runs as this user.
  std::string user = {};
  std::string password = {};
  /// Time between pings on the upstream connections (at least 10 s), and their timeout.
  std::chrono::nanoseconds upstream_keepalive_time = std::chrono::seconds{10};
  std::chrono::nanoseconds upstream_keepalive_timeout = std::chrono::seconds{6};

  /// Recent events, unsent output and forwarded calls are shares of this.
  std::uint64_t memory_budget_bytes = std::uint64_t{256} << 20;
  /// Upstream streams that may be open at a time for revisions older than the recent events.
  std::uint32_t max_catch_ups = 8;
  /// Remote subscriptions at a time. Further ones end with `loss::too_many`.
  std::uint32_t max_remote_subscriptions = 10'000;

  /// As in `node_config`. Set `max_request_bytes` to the cluster's value.
  std::uint32_t max_request_bytes = 1'572'864;
  std::uint32_t max_concurrent_streams = 4'294'967'295U;
  keepalive_config keepalive = {};
  std::chrono::nanoseconds watch_progress_notify_interval = std::chrono::minutes{10};
  bool json_gateway = true;
  std::vector<std::string> cors = {};
  std::vector<std::string> host_whitelist = {"*"};
  /// I/O threads of the client port. At least 1.
  unsigned client_io_threads = default_threads().client_io_threads;

  /// Called at most once, when a broken invariant has stopped the relay. See "Threads and
  /// callbacks" in docs/develop/library.md.
  std::function<void(const std::string& reason)> on_fatal = {};

  /// Time between reads of the member list, whose voters' client URLs are then used besides
  /// `endpoints`. 0: never.
  std::chrono::nanoseconds endpoints_auto_sync_interval = {};

  /// Lends `upstream_tls.certificate` to every client. Otherwise a relay that has one, and a
  /// listener that verifies no client certificate, serves only while the cluster has auth enabled.
  bool allow_anonymous_clients = false;
};

/// A stateless node that serves watches from one upstream watch per prefix, and forwards all other
/// calls to its endpoints. It writes no file. Several may run in one process. Thread-safe.
class relay {
public:
  /// Starts a relay, and returns once its ports listen. The endpoints need not be up.
  /// @throws launch_error if a setting is invalid, or an address or a TLS file cannot be used.
  static std::unique_ptr<relay> launch(relay_config config);

  /// Calls `shutdown` without time to drain.
  ~relay();

  relay(const relay&) = delete;
  relay& operator=(const relay&) = delete;

  /// Stops accepting connections, gives open calls at most `drain` to end, and stops all actors and
  /// threads. May be called twice.
  void shutdown(std::chrono::milliseconds drain);

  /// Waits at most `timeout` until the upstream watches are open, and returns whether they are.
  bool await_ready(std::chrono::milliseconds timeout) const;

  /// Returns the URLs of the client port, for clients and for `relay_config::endpoints`.
  std::vector<std::string> endpoints() const;

  /// These return the addresses of `relay_config`, with the ports that the system chose.
  std::vector<listen_address> client_addresses() const;
  std::vector<listen_address> metrics_addresses() const;
  std::vector<listen_address> subscription_addresses() const;

  /// Watches from inside this process, as `node::subscribe` does. No permission is checked.
  /// `start_revision` 0 means from now on. Returns an empty subscription after `shutdown`.
  /// @throws std::invalid_argument if the keys are not within the relay's prefixes.
  watch::subscription subscribe(watch::watch_interest interest, std::int64_t start_revision,
                                watch::subscriber_callbacks calls);

private:
  struct parts;
  explicit relay(std::unique_ptr<parts> parts);

  std::unique_ptr<parts> parts_;
};

} // namespace troupe
