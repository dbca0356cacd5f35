#pragma once

#include <cstdint>

namespace troupe {

/// The highest cluster feature level that this release supports. Every cluster starts at level 0.
inline constexpr std::uint32_t supported_feature_level = 5;

/// The level from which users, roles and authentication may be used.
inline constexpr std::uint32_t auth_feature_level = 2;

/// The level from which v2 keys may be written.
inline constexpr std::uint32_t v2_feature_level = 3;

} // namespace troupe
