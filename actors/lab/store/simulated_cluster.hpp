#pragma once

#include "actors/lab/core/definition.hpp"

#include <cstdint>
#include <memory>

namespace troupe::lab::detail {

/// Starts the members of `experiment`. The calling thread logs nothing while the result exists.
std::unique_ptr<simulated_store> make_simulated_cluster(const definition& experiment,
                                                        sim::stage& stage, sim::network& network,
                                                        sim::trace& trace, std::uint64_t seed);

} // namespace troupe::lab::detail
