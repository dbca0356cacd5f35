#pragma once

#include "actors/sim/cluster/cluster.hpp"
#include "actors/sim/scenario/watch_clients.hpp"
#include "messages/proto/keys.pb.h"

#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <string>

namespace troupe::sim {

/// Sets and removes small quotas on the clients' keys at random, and checks their effect.
class quota_administrator {
public:
  quota_administrator(cluster& of, std::uint64_t seed) : cluster_{of}, random_{seed} {}

  void begin();

  /// Requests no more changes.
  void end() {
    has_ended_ = true;
  }

  /// Checks that no put was stored while the committed log closed its key, and that the verdicts
  /// fit a new measurement. @pre the cluster has settled.
  void judge(const watch_clients& stored);

  /// The puts that were committed while their key was closed.
  std::uint64_t closed_puts() const {
    return refused_values_.size();
  }

private:
  void act();
  void on_commit(const entry& what);
  void judge_verdicts(const sim_node& node);

  cluster& cluster_;
  std::mt19937_64 random_;
  /// As of the committed log. No two prefixes match the same key.
  std::map<std::string, troupepb::Quota> quotas_;
  std::map<std::string, int> verdicts_;
  std::set<std::string> refused_values_;
  std::int32_t calls_ = 0;
  bool has_ended_ = false;
};

} // namespace troupe::sim
