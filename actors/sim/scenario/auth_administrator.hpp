#pragma once

#include "actors/sim/checks/permission_oracle.hpp"
#include "actors/sim/cluster/cluster.hpp"

#include <cstddef>
#include <cstdint>
#include <random>
#include <vector>

namespace troupe::sim {

/// Creates root and the limited users u1 and u2, enables auth, and then changes users, roles and
/// permissions at random through any member. These users have certificates, not passwords.
/// Responses are ignored: the oracle sees what is committed.
class auth_administrator {
public:
  auth_administrator(cluster& of, permission_oracle& oracle, std::uint64_t seed);

  void begin();

  /// Requests no more changes.
  void end() {
    ended_ = true;
  }

private:
  void act();
  /// Requests the next step of `setup_` once the last one is committed, or repeats a lost one.
  void continue_setup();
  record::AuthCommand random_change();
  /// Does nothing unless the node runs.
  void request(node_number to, const record::AuthCommand& change);

  cluster& cluster_;
  permission_oracle& oracle_;
  std::mt19937_64 random_;
  std::vector<record::AuthCommand> setup_;
  /// Steps of `setup_` that are committed.
  std::size_t done_ = 0;
  sim_time retry_at_{0};
  std::int32_t calls_ = 0;
  bool ended_ = false;
};

} // namespace troupe::sim
