#pragma once

#include "actors/node/data/opened_data.hpp"
#include "messages/snapshot.hpp"

#include <cstdint>
#include <functional>

/// Checks and repairs the RocksDB store in `incoming/`, before it is installed. `poll` is called
/// often, and may throw to cancel. All functions throw storage_error: `data_damaged` for damage.
namespace troupe {

/// Throws `disk_full` if writing so many bytes leaves too little for the member's own writes.
void check_room_for_repair(const opened_data& data, std::uint64_t bytes);

/// Verifies the store's last entry against the offer, and every file against the store's manifest.
/// A file whose offered checksum is the manifest's is not read again.
void verify_received(const opened_data& data, const snapshot_offer& offer,
                     const std::function<void()>& poll);

/// Replaces the damaged store in `incoming/` with an intact one, merged from it and the member's
/// own state. Returns the last entry that the result holds.
entry_id merge_received(storage::file_system& disk, const opened_data& data,
                        const std::function<void()>& poll);

} // namespace troupe
