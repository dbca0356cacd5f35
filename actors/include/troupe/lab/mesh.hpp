#pragma once

#include <cstdint>
#include <troupe/mesh.hpp>

namespace troupe::lab {

class node_base;

/// With `off`, every `ownership::guard` holds. An experiment that still passes does not test what
/// the guards protect.
enum class fencing : std::uint8_t { on, off };

/// `troupe::join_mesh` for a node: it uses `lab::connect` and the node's links, and its log lines
/// are notes. Keep the result in the node's state. A node is in one mesh at a time. The addresses
/// and TLS settings of `options` are not used.
/// @throws std::logic_error without `add_troupe`, kv::error if an option is not valid.
[[nodiscard]] mesh_membership join_mesh(const node_base& me, const mesh_options& options = {},
                                        fencing guards = fencing::on);

} // namespace troupe::lab
