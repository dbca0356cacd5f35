#pragma once

#include "messages/features.hpp"
#include "messages/ids.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// The exchange between a starting member and a peer, before any hello.
namespace troupe {

/// Asks for the receiver's `rejoin_status_v1`. With an `old_id`, it also asks the receiver to
/// propose that `new_id` replaces that member. Repeating it is safe.
struct rejoin_request_v1 {
  cluster_id cluster;
  member_id old_id;
  member_id new_id;
  std::string name;

  friend bool operator==(const rejoin_request_v1&, const rejoin_request_v1&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, rejoin_request_v1& x) {
  return f(x.cluster, x.old_id, x.new_id, x.name);
}

/// What one member has observed of another.
struct observed_member {
  member_id id;
  /// Its highest known boot count; 0 if it is not known to have run.
  boot_count boot;
  /// The last committed entry that it acknowledged to the observer's process as its leader.
  log_index acknowledged;
  /// In the observer's newest configuration, committed or not.
  bool is_voter = false;
  /// A peer connection in either direction is up.
  bool connected = false;
  /// The last term in which it acknowledged entries to that process.
  term_t term;

  friend bool operator==(const observed_member&, const observed_member&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, observed_member& x) {
  return f(x.id, x.boot, x.acknowledged, x.is_voter, x.connected, x.term);
}

/// The response. The default value stands for a member that sent none.
struct rejoin_status_v1 {
  /// The sender has --auto-rejoin, and the request came over TLS if the sender has peer TLS.
  bool accepts_rejoin = false;
  /// False for an empty directory, and for a founder that has only its initial configuration.
  bool has_data = true;
  bootstrap_id bootstrap;
  /// The id that the sender's flags give it as a founder.
  member_id founder;
  /// A hash of the sender's --initial-cluster-token.
  std::uint64_t token_hash = 0;
  /// Identifies a process that waits to found or rejoin; 0 for a running member.
  std::uint64_t nonce = 0;
  /// The nonces of the processes that had no data when the sender founded the cluster.
  std::vector<std::uint64_t> founded_with;
  std::vector<observed_member> members;

  friend bool operator==(const rejoin_status_v1&, const rejoin_status_v1&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, rejoin_status_v1& x) {
  return f(x.accepts_rejoin, x.has_data, x.bootstrap.value, x.founder, x.token_hash, x.nonce,
           x.founded_with, x.members);
}

} // namespace troupe
