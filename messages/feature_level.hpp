#pragma once

#include <cstdint>

namespace troupe {

/// The highest cluster feature level that this release supports.
inline constexpr std::uint32_t supported_feature_level = 10;

/// The floor: the highest level of the previous release. A peer that supports less is refused, so a
/// member may send the messages and entries of these levels at any time. A store can be at a lower
/// level, as that of a new cluster is. Clients' writes then wait until the level has been raised.
inline constexpr std::uint32_t minimum_feature_level = 9;

// Levels that only keep a mixed cluster working. Each goes when the floor reaches it, together with
// the old behaviour.

/// The level from which no segment of the Raft log is named `*.log`, as release 0.6 needs them.
inline constexpr std::uint32_t segment_name_feature_level = 10;
static_assert(segment_name_feature_level > minimum_feature_level);

/// The level from which a torn tail is announced with `torn_tail_v1`.
inline constexpr std::uint32_t torn_tail_feature_level = 10;
static_assert(torn_tail_feature_level > minimum_feature_level);

// Levels that decide how a stored entry is applied, or what a store may hold. These stay.

/// The level from which a store may hold users and roles.
inline constexpr std::uint32_t auth_feature_level = 2;

/// The level from which Kubernetes has a way out of NOSPACE.
inline constexpr std::uint32_t quota_feature_level = 8;

/// The level from which a grant replaces every earlier one of its role for the same range.
inline constexpr std::uint32_t grant_replacement_feature_level = 9;

/// The level from which a full prefix takes the writes that are needed to empty it.
inline constexpr std::uint32_t quota_drain_feature_level = 9;

/// The level from which a store keeps large values apart from their keys' metadata.
inline constexpr std::uint32_t separate_values_feature_level = 10;

} // namespace troupe
