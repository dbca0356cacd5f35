#pragma once

#include "messages/rpc_method.hpp"

#include <cstdint>
#include <string_view>

namespace troupe {

/// Returns the first length-delimited field with this number among the leading fields of `message`.
std::string_view first_bytes_field(std::string_view message, std::uint64_t number);

/// Returns the first key that a serialized request names, or that of the first event of a
/// `WatchResponse`. Empty if there is none. The message may be malformed.
std::string_view first_key_of(rpc_method method, std::string_view message);

/// Returns the prefix under which the load on `key` is counted: `/registry/[GROUP/]RESOURCE/` for
/// Kubernetes, else the first folder. A key outside any folder is cut before its first digit.
std::string_view load_prefix_of(std::string_view key);

/// Returns the folder or key one level below `load_prefix_of(key)`.
std::string_view load_subprefix_of(std::string_view key);

} // namespace troupe
