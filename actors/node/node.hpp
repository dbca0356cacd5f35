#pragma once

#include "actors/node/launch_error.hpp"
#include "actors/node/node_config.hpp"
#include "actors/watch/subscription.hpp"
#include "actors/watch/watch_interest.hpp"
#include "messages/errc.hpp"
#include "messages/ids.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

class client;
struct client_options;

/// One member of a cluster, as a set of actors in this process: the core system with role, storage,
/// applier and readers, and the edge systems with the client port (DESIGN 5). Several nodes may
/// live in one process. The program should also link the CMake target `troupe::node_allocator`, as
/// the daemon does.
class node {
public:
  /// Opens the data directory, or founds a new cluster in it, and starts serving. Returns once the
  /// client port listens.
  /// @throws launch_error if the directory or an address cannot be had, or what is in the directory
  /// does not belong here, or if a subscription port is not on loopback.
  static std::unique_ptr<node> launch(node_config config);

  /// As `shutdown` without time to drain or to hand over.
  ~node();

  node(const node&) = delete;
  node& operator=(const node&) = delete;

  /// First hands over leadership or announces the stop, within an election timeout. Takes no new
  /// connections, lets open calls end for at most `drain`, then ends every actor.
  /// Returns when nothing of the node runs any more; its data is flushed. May be called twice.
  /// Ends the subscriptions as their destructors do.
  void shutdown(std::chrono::milliseconds drain);

  member_id id() const;
  cluster_id cluster() const;

  /// Where the client port really listens, in the order of `node_config::listen_client`; tells the
  /// port where 0 was asked.
  std::vector<listen_address> client_addresses() const;

  /// The same of `node_config::listen_client_http`.
  std::vector<listen_address> http_addresses() const;

  /// The same of `node_config::listen_metrics`.
  std::vector<listen_address> metrics_addresses() const;

  /// The same of `node_config::listen_subscription`.
  std::vector<listen_address> subscription_addresses() const;

  /// Waits until this member knows a leader and whoever asks for the members finds its client URLs,
  /// but no longer than `patience`. @returns whether that is so.
  bool await_ready(std::chrono::milliseconds patience) const;

  /// Watches from inside this process, without a connection. Never waits.
  /// @param start_revision in the past or in the future. 0: from now on, which on a ready node
  /// includes every write that starts after this call.
  /// @returns an empty subscription if the node has stopped or failed, or has no state.
  watch::subscription subscribe(watch::watch_interest interest, std::int64_t start_revision,
                                watch::subscriber_callbacks calls);

  /// Returns a client (<troupe/client.hpp>) that calls this node without a socket. It is trusted,
  /// unless the options name a user. Their endpoints and TLS settings are not used. The client may
  /// outlive the node; its calls then fail.
  client connect();
  client connect(const client_options& options);

private:
  friend struct node_internals;

  struct parts;
  explicit node(std::unique_ptr<parts> parts);

  std::unique_ptr<parts> parts_;
};

} // namespace troupe
