#pragma once

#include "actors/sim/cluster/cluster.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <random>
#include <string>

namespace troupe::sim {

/// Logs in on any member, uses the tokens on any other, and checks that none is called invalid. A
/// member may refuse a token only if it started from a state that includes the login, or if auth
/// has been disabled since.
///
/// Tokens and the password's salt do not come from the seed. They have a fixed length, and never
/// appear in the trace.
class login_check final : public cluster_users {
public:
  login_check(cluster& of, std::uint64_t seed) : cluster_{of}, random_{seed} {}

  void begin();

  /// Sends no more calls.
  void end() {
    has_ended_ = true;
  }

  /// The calls with a token that succeeded.
  std::uint64_t accepted() const {
    return accepted_;
  }

  void answered(node_number from, const rpc_answers& answers) override;
  void started(node_number) override {}
  void ended(node_number) override {}
  void applied(node_number) override {}

private:
  void act();
  void send(node_number to, rpc_method method, const google::protobuf::MessageLite& request,
            const std::string& token = {});
  void on_commit(const entry& what);

  cluster& cluster_;
  std::mt19937_64 random_;
  bool has_user_ = false;
  /// The newest committed AuthDisable.
  log_index disabled_at_;
  /// The committed logins, by the token's fingerprint.
  std::map<std::string, log_index> logins_;
  /// The newest tokens.
  std::deque<std::string> tokens_;
  /// The token of each call that has one, by stream.
  std::map<std::int32_t, std::string> uses_;
  std::int32_t calls_ = 0;
  std::uint64_t accepted_ = 0;
  bool has_ended_ = false;
};

} // namespace troupe::sim
