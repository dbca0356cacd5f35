#pragma once

#include <caf/error.hpp>
#include <caf/make_message.hpp>
#include <string>
#include <troupe/error.hpp>

namespace troupe::clients {

inline constexpr auto error_category = caf::atom("troupe_kv");

/// The inverse of `kv::to_error`. The processes of a mesh send this form to each other.
inline caf::error to_caf_error(const kv::error& failure) {
  return {
    static_cast<std::uint8_t>(failure.code()), error_category,
    caf::make_message(std::string{failure.what()}, failure.outcome() == kv::outcome::unknown)};
}

} // namespace troupe::clients
