#pragma once

/// All of Troupe's API except remote subscriptions (actors/watch/remote_subscription.hpp). Link the
/// CMake target `troupe::node`, or `troupe::client` if the program launches no node or relay.

#include "actors/watch/subscription.hpp"

#include <troupe/admin.hpp>
#include <troupe/cache.hpp>
#include <troupe/client.hpp>
#include <troupe/client_actor.hpp>
#include <troupe/cluster.hpp>
#include <troupe/coordination.hpp>
#include <troupe/error.hpp>
#include <troupe/future.hpp>
#include <troupe/kv.hpp>
#include <troupe/log.hpp>
#include <troupe/mesh.hpp>
#include <troupe/node.hpp>
#include <troupe/recipes.hpp>
#include <troupe/relay.hpp>
#include <troupe/txn.hpp>
