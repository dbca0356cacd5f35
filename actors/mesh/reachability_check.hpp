#pragma once

#include "actors/mesh/incoming_calls.hpp"
#include "actors/mesh/registrar.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace troupe::meshes {

/// Finds a wrong address or wrong TLS settings before the process takes a share that its callers
/// cannot reach. It calls the process's own advertised address, and then the processes that host
/// anything already, until one responds and calls it back. It stores the result in the process's
/// key. It also revokes the lease of a crashed predecessor at the same address.
class reachability_check {
public:
  reachability_check(router_context& context, registrar& keys, incoming_calls& calls,
                     std::function<void()> on_passed)
      : context_{context}, registrar_{keys}, calls_{calls}, on_passed_{std::move(on_passed)} {}

  /// Does nothing after the first call. @pre the directory is loaded.
  void start();

  /// Ends the check, and removes the key.
  void cancel();

  void on_offers_changed();

  /// Must see each request to a published actor. Returns true if it will respond.
  bool serve(link_id link, const frame& request);

  /// Empty once the check has passed.
  const std::string& problem() const {
    return problem_;
  }

private:
  enum class phase : std::uint8_t { unstarted, own_address, others, ended };

  static constexpr std::size_t max_called = 5;
  static constexpr std::chrono::milliseconds retry_delay{500};

  std::string probe_name() const;
  /// `done` gets the reason if no process of a mesh responds, or that cannot call back.
  void probe(destination to, std::function<void(const std::optional<std::string>&)> done);
  /// Calls another process for its own check.
  void call_back(link_id link, const frame& request);
  void check_own_address();
  /// Returns whether one of them had passed its check. @pre this process holds its address.
  bool revoke_predecessors();
  std::set<std::string> older_addresses() const;
  void check_others();
  /// Repeats the check later, unless `problem` is empty.
  void conclude(std::string problem);

  router_context& context_;
  registrar& registrar_;
  incoming_calls& calls_;
  std::function<void()> on_passed_;
  std::string problem_ = "is checking its address";
  /// Each result has its own key, because the registrar replaces no value.
  std::optional<mesh_key> key_;
  /// The leases at this address that it has begun to revoke.
  std::set<lease_id> predecessors_;
  std::uint64_t results_ = 0;
  phase phase_ = phase::unstarted;
  bool has_reached_itself_ = false;
  bool was_called_back_ = false;
  /// An older process has accepted a connection, and the check with it has failed.
  bool was_rejected_ = false;
};

} // namespace troupe::meshes
