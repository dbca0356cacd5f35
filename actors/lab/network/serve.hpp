#pragma once

#include <cstdint>
#include <iosfwd>
#include <set>
#include <string>
#include <vector>

namespace troupe::lab::detail {

struct definition;

/// The default port of node 1. The other nodes follow it.
inline constexpr std::uint16_t first_default_port = 7401;

struct serve_options {
  /// The name or the id of one of the user's nodes.
  std::string node;
  /// HOST:PORT of each of the user's nodes, in the order of their ids. Empty: 127.0.0.1, from
  /// `first_default_port`.
  std::vector<std::string> peers = {};
  /// Empty: EXPERIMENT-NODE.lab in the working directory.
  std::string data_dir = {};
  /// Client addresses of a Troupe cluster. Required if and only if the experiment has one.
  std::vector<std::string> endpoints = {};
  std::set<std::string> switches = {};
  /// Permits an address beyond loopback.
  bool allow_unauthenticated = false;
};

/// Runs one node on a real network and disk, and prints its events to `out`. Connections are
/// neither authenticated nor encrypted. Returns after SIGINT or SIGTERM. Call it before the process
/// starts a thread, which would otherwise receive these signals.
/// @throws std::invalid_argument for bad options, std::runtime_error if the node cannot start or
/// has failed.
void serve(const definition& experiment, const serve_options& options, std::ostream& out);

} // namespace troupe::lab::detail
