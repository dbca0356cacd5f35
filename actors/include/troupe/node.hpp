#pragma once

/// `troupe::node`, a member that runs in this process, with its configuration and its in-process
/// subscriptions. Link the CMake target `troupe::node`. See docs/develop/library.md.

#include "actors/node/node.hpp"
#include "actors/node/node_config.hpp"
