#pragma once

#include <string>
#include <string_view>
#include <troupe/lab/faults.hpp>
#include <vector>

namespace troupe::lab::detail {

struct definition;

/// @throws std::invalid_argument, which lists the known kinds.
const fault_kind& require_fault_kind(const definition& experiment, std::string_view name);

/// @throws std::invalid_argument, which lists the nodes.
node_id require_node(const definition& experiment, std::string_view name);

/// Returns why the experiment cannot run the fault, or an empty string.
std::string fault_error(const definition& experiment, const fault& checked);

/// Returns a line of a script, without a line end: "1250 partition nodes=n4,n5 lasts=800".
std::string print_fault(const definition& experiment, fault printed);

/// Parses faults of the form `MILLISECONDS KIND [nodes=NAME,...] [lasts=MILLISECONDS|forever]
/// [amount=N]`, and orders them by time. Without `lasts`, a fault lasts to the end of the fault
/// period, or forever if its kind is permanent.
/// @throws std::invalid_argument, which names the line and says what would be right.
std::vector<fault> parse_script(const definition& experiment, std::string_view text);

} // namespace troupe::lab::detail
