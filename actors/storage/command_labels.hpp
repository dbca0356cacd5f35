#pragma once

#include "actors/runtime/counters/counters.hpp"
#include "messages/command.hpp"

#include <optional>
#include <string>
#include <string_view>

/// How a command of the log is named in metrics and log lines.
namespace troupe::apply {

/// Returns the operation label of etcd's metrics, if they have one for this command.
std::optional<metrics::apply_op> op_of(command_kind kind);

/// Describes a command for the log of slow requests, without its values.
std::string summary_of(const command& what);

/// Returns the RPC that proposes this command, for the audit log.
std::string_view name_of(command_kind kind);

} // namespace troupe::apply
