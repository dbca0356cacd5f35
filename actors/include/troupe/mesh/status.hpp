#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe {

/// A process's part of a singleton, or of the entities of one name.
struct service_status {
  std::string name = {};
  /// The shards that run in this process. A singleton has one.
  std::uint32_t shards = 0;
  std::size_t actors = 0;
};

/// The state of one process in a mesh.
struct mesh_status {
  /// Other processes can reach this one, and its names and offers are in the store. A rolling
  /// update may then stop the next process.
  bool ready = false;
  /// Why it is not ready.
  std::string problem = {};
  /// Where other processes connect to.
  std::string address = {};
  /// The requests that its actors have not responded to.
  std::size_t incoming = 0;
  /// The messages through its proxies that have no response, and those of them that are not sent.
  std::size_t outgoing = 0;
  std::size_t waiting = 0;
  /// What it offers to host, sorted by name.
  std::vector<service_status> services = {};
  /// The reminders that are due and not done, of the names whose reminders this process sends. Of a
  /// large backlog, it counts those that it has read.
  std::size_t overdue_reminders = 0;
};

} // namespace troupe
