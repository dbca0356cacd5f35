#pragma once

// The protocol lab: runs CAF actors under simulated faults and checks them. See
// docs/develop/lab.md.

#include <caf/event_based_actor.hpp>
#include <troupe/lab/disk.hpp>
#include <troupe/lab/experiment.hpp>
#include <troupe/lab/faults.hpp>
#include <troupe/lab/fields.hpp>
#include <troupe/lab/linearizability.hpp>
#include <troupe/lab/mesh.hpp>
#include <troupe/lab/node.hpp>
#include <troupe/lab/report.hpp>
#include <troupe/lab/store.hpp>
#include <troupe/lab/world.hpp>
