#pragma once

#include <map>
#include <string>

namespace troupe::lab::detail {

class node_runtime;

/// Returns the contents of the values and files that have changed since the last sync, by name.
std::map<std::string, std::string> unsynced_writes(node_runtime& node);

} // namespace troupe::lab::detail
