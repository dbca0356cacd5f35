#pragma once

#include "apps/troupectl/command.hpp"

#include <cstdint>
#include <string>

namespace troupe::ctl {

/// Parses a hexadecimal ID. @throws command_failed in etcdctl's words
std::int64_t lease_id(const std::string& text);

/// Returns the member with this hexadecimal ID, or else the only one with this name.
/// @throws command_failed, call_failed
pb::Member find_member(context& it, const std::string& id_or_name);

/// As `find_member`, but an unknown ID is left for the server to refuse. As etcdctl, the program
/// accepts no name.
std::uint64_t member_id(context& it, const std::string& id_or_name);

} // namespace troupe::ctl
