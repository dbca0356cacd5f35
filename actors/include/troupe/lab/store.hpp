#pragma once

#include <chrono>
#include <troupe/client_actor.hpp>

namespace troupe::lab {

class node_base;

/// Returns a new client of the cluster that `experiment::add_troupe` has added, or with --serve of
/// the one at --endpoints. It belongs to the node: in a simulation it pauses, drifts and crashes
/// with it, and its calls cross the node's links. `timeout` is `client_options::timeout`.
/// @throws std::logic_error without `add_troupe`, kv::error if `timeout` is not positive.
client_actor connect(const node_base& me,
                     std::chrono::milliseconds timeout = client_options{}.timeout);

} // namespace troupe::lab
