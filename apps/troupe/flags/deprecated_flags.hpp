#pragma once

#include "apps/troupe/flags/flag_table.hpp"

#include <optional>
#include <span>
#include <string_view>

namespace troupe::options {

/// The flags that etcd has deprecated or removed: the last of `flag_sections`.
std::span<const server_flag> deprecated_flags();

/// etcd 3.6 does not read the variables and keys of the flags that it has removed, so they may hold
/// anything. Returns whether `which` is such a flag and cannot take `value` (empty: not a text).
bool is_ignored_leftover(const server_flag& which, std::optional<std::string_view> value);

} // namespace troupe::options
