#pragma once

#include "actors/node/wiring/core_actors.hpp"
#include "actors/scheduler/blocking_pool.hpp"

namespace troupe {

read::read_core read_core_of(const node_config& config, const opened_data& data,
                             const metrics::meter& meter, const core_actors& actors);

/// Sets `core.readers`. Those of lists suspend reads in fibers, so they need threads of their own.
void spawn_readers(blocking_pool& pool, const node_config& config, const opened_data& data,
                   const metrics::meter& meter, const std::shared_ptr<const clock>& time,
                   core_actors& core);

} // namespace troupe
