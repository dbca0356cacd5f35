#pragma once

#include "actors/runtime/tls/tls_options.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <troupe/coordination.hpp>

namespace troupe {

/// Times and limits must be positive. Give all processes of a mesh the same limits.
struct mesh_options {
  /// The processes that use the same key prefix form one mesh.
  std::string prefix = "mesh/";
  /// The IP address and port for messages from other processes. With port 0 the system picks one.
  /// With a fixed port, a restarted process need not wait for its former lease.
  std::string listen = "127.0.0.1:0";
  /// "HOST:PORT" that other processes connect to; port 0 stands for the port of `listen`. Required
  /// if `listen` has a wildcard address. Empty: `listen`.
  std::string advertise = {};
  /// Mutual TLS, as `node_config::peer_tls`. Required unless `listen` is a loopback address.
  std::optional<tls::tls_options> tls = {};

  /// Of the process's lease. After a crash, or if none of its actors can run, its names, singletons
  /// and shards stay for about this long.
  std::chrono::seconds ttl = kv::default_ttl;
  /// Limit for one request through a proxy, including the wait for an owner. See `with_timeout`.
  std::chrono::milliseconds timeout{15'000};
  /// How long the actors of a singleton or shard that moves may take to finish the requests that
  /// they have begun, and to exit. They are then killed.
  std::chrono::milliseconds stop_timeout{5'000};

  /// Limits for the messages that wait to be sent, and for those that this process serves. Further
  /// ones fail as `overloaded`. One actor, and one connection, gets half.
  std::size_t max_requests = 20'000;
  std::size_t max_buffered_bytes = std::size_t{64} << 20;
  /// The messages from this process that one actor has not responded to. Further ones wait here,
  /// where they can follow a move. Raise it for an actor that holds many requests open. An actor
  /// gets a tenth as many reminders at a time.
  std::size_t window = 100;
  /// For a serialized request or response. From 64 KiB to `max_buffered_bytes`, and at most 1 GiB.
  std::size_t max_message_bytes = std::size_t{4} << 20;
  /// A request that would start a further entity in this process fails as `overloaded`.
  std::size_t max_entities = 2'000'000;

  /// Before it hosts anything, the process connects to its own advertised address and to an older
  /// process, which connects back. Turn the first check off where only other machines can reach
  /// that address.
  bool check_own_address = true;
  /// Permits a `listen` beyond loopback without mutual TLS. Any program that reaches the port can
  /// then send to the actors.
  bool allow_unauthenticated = false;
};

struct shard_options {
  /// From 1 to 4,096; about ten per process. A process with another number than an older one hosts
  /// nothing until the older one has left, and neither do the processes that join after it.
  std::uint32_t shards = 64;
  /// An entity is stopped after 1 to 1.5 times this time without a request. May be `kv::forever`.
  std::chrono::milliseconds idle_timeout{120'000};
};

} // namespace troupe
