#include "actors/lab/core/node_runtime.hpp"
#include "actors/lab/store/simulated_cluster.hpp"

#include <caf/actor_cast.hpp>
#include <stdexcept>
#include <string>
#include <troupe/lab/experiment.hpp>
#include <troupe/lab/store.hpp>
#include <utility>

namespace troupe::lab {

namespace {

constexpr unsigned max_members = 9;

class troupe_provider final : public detail::store_provider {
public:
  explicit troupe_provider(const detail::definition& experiment) : experiment_{experiment} {}

  std::unique_ptr<detail::simulated_store> simulate(sim::stage& stage, sim::network& network,
                                                    sim::trace& trace,
                                                    std::uint64_t seed) const override {
    return detail::make_simulated_cluster(experiment_, stage, network, trace, seed);
  }

  caf::strong_actor_ptr connect(caf::actor_system& system,
                                const std::vector<std::string>& endpoints,
                                std::chrono::milliseconds timeout) const override {
    return caf::actor_cast<caf::strong_actor_ptr>(
      spawn_client(system, client::connect({.endpoints = endpoints, .timeout = timeout})));
  }

private:
  const detail::definition& experiment_;
};

} // namespace

void experiment::add_troupe(unsigned members, node_options options) {
  if (definition_->store)
    throw std::invalid_argument{"an experiment has at most one Troupe cluster"};
  if (members == 0 || members > max_members)
    throw std::invalid_argument{"a Troupe cluster has 1 to " + std::to_string(max_members)
                                + " members"};
  std::vector<detail::node_definition> added;
  for (unsigned number = 1; number <= members; ++number) {
    auto name = "troupe" + std::to_string(number);
    if (definition_->find_node(name))
      throw std::invalid_argument{"there is a node called '" + name + "' already"};
    added.push_back({std::move(name), nullptr, options.reliable});
  }
  definition_->members = std::move(added);
  definition_->store = std::make_shared<const troupe_provider>(*definition_);
}

client_actor connect(const node_base& me, std::chrono::milliseconds timeout) {
  auto& node = me.runtime();
  if (!node.experiment().store)
    throw std::logic_error{"lab::connect needs a Troupe cluster; call experiment::add_troupe"};
  return caf::actor_cast<client_actor>(node.host().connect_store(timeout));
}

} // namespace troupe::lab
