#pragma once

#include "actors/scheduler/multiplexer.hpp"
#include "messages/type_ids.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/atom.hpp>
#include <caf/io/middleman.hpp>
#include <cstddef>

namespace troupe {

/// Of an actor system that serves one port of the node: a loop for its brokers, and one worker.
struct port_system_config : caf::actor_system_config {
  explicit port_system_config(bool inline_actors = false) {
    if (inline_actors)
      inlining::use_multiplexer(*this, inlining::thread_kind::general);
    else
      load<caf::io::middleman>();
    register_messages(*this);
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", std::size_t{1});
    set("middleman.workers", std::size_t{0});
    // One fast sender must not hold the loop for more than a few reads.
    set("middleman.max-consecutive-reads", std::size_t{4});
  }
};

} // namespace troupe
