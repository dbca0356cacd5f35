#pragma once

#include "actors/mesh/router.hpp"

#include <troupe/lab/node.hpp>

namespace troupe::lab::detail {

/// Returns the store, transport, randomness and log of a node for its mesh.
meshes::router_config router_config_of(const node_base& me, const mesh_options& options);

} // namespace troupe::lab::detail
