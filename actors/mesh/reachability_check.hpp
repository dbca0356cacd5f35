#pragma once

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
/// anything already, until one responds. It stores the result in the process's key.
class reachability_check {
public:
  reachability_check(router_context& context, registrar& keys, std::function<void()> on_passed)
      : context_{context}, registrar_{keys}, on_passed_{std::move(on_passed)} {}

  /// Does nothing after the first call. @pre the directory is loaded.
  void start();

  /// Ends the check, and removes the key.
  void cancel();

  void on_offers_changed();

  /// Must see each request to a published actor.
  void on_request(const frame& request);

  /// Empty once the check has passed.
  const std::string& problem() const {
    return problem_;
  }

private:
  enum class phase : std::uint8_t { unstarted, own_address, others, ended };

  static constexpr std::size_t max_called = 5;
  static constexpr std::chrono::milliseconds retry_delay{500};

  std::string probe_name() const;
  /// `done` gets the reason if no process of a mesh responds.
  void probe(const std::string& address,
             std::function<void(const std::optional<std::string>&)> done);
  void check_own_address();
  std::set<std::string> older_addresses() const;
  void check_others();
  /// Repeats the check later, unless `problem` is empty.
  void conclude(std::string problem);

  router_context& context_;
  registrar& registrar_;
  std::function<void()> on_passed_;
  std::string problem_ = "is checking its address";
  /// Each result has its own key, because the registrar replaces no value.
  std::optional<mesh_key> key_;
  std::uint64_t results_ = 0;
  phase phase_ = phase::unstarted;
  bool has_reached_itself_ = false;
};

} // namespace troupe::meshes
