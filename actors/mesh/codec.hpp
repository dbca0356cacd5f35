// Serializes users' messages by the types of their interface, so that they need no registration.

#pragma once

#include <caf/expected.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <troupe/error.hpp>
#include <troupe/mesh/interface.hpp>

namespace troupe::meshes {

/// Return the error for a request that has not run, and for one that may have run.
caf::error refusal(kv::error_code code, const std::string& message);
caf::error unknown_outcome(kv::error_code code, const std::string& message);

/// Returns an error as text.
std::string describe(const caf::actor_system& system, const caf::error& failure);

/// Returns a signature as an interface declares it.
std::string describe(const signature& of);

/// Fails if the message contains an actor handle, which means nothing in another process, or if an
/// `inspect` fails.
std::optional<std::string> encode(const caf::message& content);

/// Fails unless `bytes` are exactly one message of this type.
std::optional<caf::message> decode(const tuple_type& type, const std::string& bytes);

/// Keeps the code and category. A context with other than CAF's plain types becomes text.
std::string encode_error(caf::actor_system& system, const caf::error& failure);
caf::error decode_error(caf::actor_system& system, const std::string& bytes);

} // namespace troupe::meshes
