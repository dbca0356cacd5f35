#pragma once

#include "messages/rpc.hpp"

#include <vector>

namespace troupe {

/// Removes the events of gRPC server reflection, v1 and v1alpha, from `calls` and returns their
/// responses. Reflection describes only the services of `rpc_shapes` and their types, which are the
/// same on every server, so it needs no credentials. Thread-safe.
std::vector<rpc_answer> answer_reflection_calls(std::vector<call_event>& calls);

} // namespace troupe
