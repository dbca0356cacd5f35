#pragma once

#include <algorithm>
#include <caf/actor_system.hpp>
#include <caf/node_id.hpp>
#include <cstdint>
#include <random>

namespace troupe {

/// A CAF module that gives its actor system a random node id: `config.load<random_node_id>()`.
///
/// CAF derives the id from the pid, the MAC addresses and the root file system. These can be equal
/// in two containers of one pod, and CAF then closes the second one's connection as redundant.
class random_node_id final : public caf::actor_system::module {
public:
  explicit random_node_id(caf::actor_system& system) : system_(system) {}

  template <class Arguments>
  static caf::actor_system::module* make(caf::actor_system& system, Arguments) {
    return new random_node_id(system);
  }

  /// Runs after the middleman has set the default id, and before the first actor is spawned.
  void init(caf::actor_system_config&) override {
    std::random_device source;
    caf::node_id::default_data::host_id_type host;
    std::ranges::generate(host, [&] { return static_cast<std::uint8_t>(source()); });
    // CAF has no setter. The member behind the reference is not const.
    const_cast<caf::node_id&>(system_.node()) = caf::make_node_id(source() | 1U, host);
  }

  /// Modules are initialized in the order of their ids. CAF 0.17 has no module with this one.
  id_t id() const override {
    return network_manager;
  }

  void start() override {}

  void stop() override {}

  void* subtype_ptr() override {
    return this;
  }

private:
  caf::actor_system& system_;
};

} // namespace troupe
