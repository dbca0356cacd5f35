#pragma once

#include <cstdint>

namespace troupe {

/// The highest cluster feature level that this release supports. Every cluster starts at level 0.
inline constexpr std::uint32_t supported_feature_level = 10;

/// The level from which users, roles and authentication may be used.
inline constexpr std::uint32_t auth_feature_level = 2;

/// The level from which v2 keys may be written.
inline constexpr std::uint32_t v2_feature_level = 3;

/// The level from which a configuration may have leader priorities and a witness epoch.
inline constexpr std::uint32_t topology_feature_level = 6;

/// The level from which proposals are bound to a term, and members announce that they stop.
inline constexpr std::uint32_t handover_feature_level = 7;

/// The level from which witness records are bound to their key's metadata.
inline constexpr std::uint32_t bound_witness_feature_level = 7;

/// A peer that supports this level accepts a member's URLs after the hello.
inline constexpr std::uint32_t url_announcement_feature_level = 7;

/// The level from which prefixes may have quotas, and Kubernetes has a way out of NOSPACE.
inline constexpr std::uint32_t quota_feature_level = 8;

/// The level from which changes have a `stamp`.
inline constexpr std::uint32_t stamp_feature_level = 8;

/// The level from which a grant replaces every earlier one of its role for the same range.
inline constexpr std::uint32_t grant_replacement_feature_level = 9;

/// The level from which a full prefix takes the writes that are needed to empty it.
inline constexpr std::uint32_t quota_drain_feature_level = 9;

/// The level from which no segment of the Raft log is named `*.log`, as release 0.6 needs them.
inline constexpr std::uint32_t segment_name_feature_level = 10;

} // namespace troupe
