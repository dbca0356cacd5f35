#pragma once

#include "storage/engine/engine.hpp"
#include "storage/mvcc/record.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::mvcc {

/// One member's state, which may be damaged. It does not change while it is merged.
struct state_copy {
  static constexpr std::int64_t unknown_revision = INT64_MAX / 4;

  /// Reads the records that describe a store. Without them, the copy is not exact, has no digest,
  /// and has the `unknown_revision`.
  static state_copy of(const storage::read_view& view);

  const storage::read_view* view = nullptr;
  store_state state;
  std::uint32_t feature_level = 0;
  /// A read that succeeds shows exactly what `state` describes.
  bool is_exact = true;
};

/// Keys of one column family that no copy can show exactly. The merged state lacks them, or has
/// them from a copy of another time.
struct merge_gap {
  storage::family where{};
  /// [begin, end); without an end, all keys from `begin` on.
  std::string begin;
  std::optional<std::string> end;
};

enum class merge_scope : std::uint8_t {
  /// Everything that a member needs, so the result can replace its state. Stops at the first gap.
  with_history,
  /// Only the newest version of each key, and no events. A key whose lease is lost gets a new one
  /// with the same id and a TTL of an hour.
  newest_keys,
};

/// Writes the state of the first copy into the empty engine `to`, and flushes it. What that copy
/// cannot read comes from the others. Returns the gaps: without any, the keys match the state hash.
/// @param poll called often; may throw to cancel. @throws storage_error if `to` fails.
std::vector<merge_gap> merge_states(std::span<const state_copy> copies, storage::engine& to,
                                    merge_scope scope, const std::function<void()>& poll);

} // namespace troupe::mvcc
