#pragma once

#include "messages/features.hpp"
#include "messages/ids.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// The value that a pair keeps at its witness: a lock that never expires.
struct witness_record {
  cluster_id cluster;
  bootstrap_id bootstrap;
  /// See `configuration::witness_epoch`.
  entry_id epoch;
  /// The `witness_response::location` at its creation, so that a copy elsewhere is not used.
  std::uint64_t location = 0;
  /// Raised by every write. In a bound record, it is the key's version.
  std::uint64_t generation = 0;
  /// The member that may commit alone. 0: none, and both members have every committed entry.
  member_id holder;
  /// The key's create revision; 0 if the record is not bound to the key's metadata (format 1).
  std::uint64_t created = 0;
  /// Of a bound record: both members' logs have reached this index.
  log_index commit = {};

  bool is_bound() const {
    return created != 0;
  }

  friend bool operator==(const witness_record&, const witness_record&) = default;
};

/// From the header of a witness's response. Neither number falls unless the witness is restored.
struct witness_position {
  std::uint64_t term = 0;
  std::uint64_t revision = 0;

  friend bool operator==(const witness_position&, const witness_position&) = default;
};

/// What a member keeps for its next start, to detect a rollback of the witness.
struct witness_memory {
  /// The newest valid record; it may be of another epoch.
  witness_record record;
  witness_position position = {};
};

/// Returns the record as one line of text; see storage/format.md.
std::string encode(const witness_record& record);

/// Accepts only what `encode` returns.
std::optional<witness_record> decode_witness_record(std::string_view text);

/// A linearizable read of the record, or a compare-and-swap. It may be lost or late, but must never
/// be executed twice.
struct witness_request {
  std::uint64_t id = 0;
  /// For a swap. Empty: the key must not exist.
  std::optional<witness_record> expected = {};
  /// Empty for a read. If it is bound, the swap also requires that it would match the key.
  std::optional<witness_record> next = {};
  /// A swap waits for this read.
  bool is_urgent = false;
};

struct witness_response {
  std::uint64_t id = 0;
  /// If not empty, the request failed, its outcome is unknown and the other fields are not set.
  std::string error = {};
  /// Identifies the witness's cluster and the key.
  std::uint64_t location = 0;
  bool swapped = false;
  /// The key's value after the request; empty if the key does not exist.
  std::optional<std::string> value = {};
  /// The key's create revision and version after the request.
  std::uint64_t created = 0;
  std::uint64_t version = 0;
  witness_position position = {};
};

/// What a member knows about its witness. The numbers are those of troupepb.MemberStatus.Witness.
enum class witness_state : std::uint8_t {
  none,
  unused,
  starting,
  ready,
  held,
  held_by_peer,
  unavailable,
  missing,
  outdated,
  foreign,
};

inline constexpr std::uint8_t witness_state_count =
  static_cast<std::uint8_t>(witness_state::foreign) + 1;

/// Returns the name of the enumerator, for metrics and the log.
std::string_view label_of(witness_state state);

std::string_view explanation_of(witness_state state);

} // namespace troupe
