#include "actors/lab/network/gateway.hpp"

#include "actors/lab/core/definition.hpp"
#include "storage/fs/crc32c.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>
#include <vector>

namespace troupe::lab::detail {

namespace {

using packet_atom = caf::atom_constant<caf::atom("packet")>;

} // namespace

std::string identity_of(const definition& experiment, node_id node) {
  std::vector<std::string> names;
  names.reserve(experiment.nodes.size());
  for (const auto& each : experiment.nodes)
    names.push_back(each.name);
  return fmt::format("{} of {} ({})", experiment.at(node).name, experiment.name,
                     fmt::join(names, ", "));
}

std::string network_identity_of(const definition& experiment, node_id node) {
  std::uint32_t hash = 0;
  for (const auto& each : experiment.nodes)
    for (const auto& message : each.type->messages)
      hash = storage::crc32c(std::as_bytes(std::span{message.layout}), hash);
  return fmt::format("{} with messages {:08x}", identity_of(experiment, node), hash);
}

caf::message to_message(packet outgoing) {
  return caf::make_message(packet_atom::value, outgoing.from, outgoing.to,
                           static_cast<std::uint8_t>(outgoing.kind), outgoing.request,
                           std::move(outgoing.payload));
}

caf::actor spawn_gateway(caf::actor_system& system, std::string identity,
                         std::function<void(const packet&)> receive) {
  const auto behavior = [identity = std::move(identity)](
                          caf::event_based_actor* self,
                          const std::function<void(const packet&)>& deliver) -> caf::behavior {
    self->set_default_handler(caf::drop);
    return {
      [identity](identify_atom) { return identity; },
      [deliver](packet_atom, node_id from, node_id to, std::uint8_t kind, std::uint64_t request,
                std::vector<char>& payload) {
        deliver({from, to, static_cast<packet_kind>(kind), request, std::move(payload)});
      },
    };
  };
  return system.spawn<caf::hidden>(behavior, std::move(receive));
}

} // namespace troupe::lab::detail
