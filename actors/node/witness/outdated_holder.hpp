#pragma once

#include "actors/node/node_config.hpp"
#include "actors/node/witness/witness_target.hpp"
#include "storage/fs/file_system.hpp"

namespace troupe {

/// Releases the witness's lock if the data directory holds it and is marked as an old copy, which
/// would lock the sound member out for good. Blocks for up to four election timeouts, and logs a
/// failure. @pre The member's Raft roles do not run.
void release_lock_of_old_copy(const node_config& config, storage::file_system& files,
                              const witness_target& target);

} // namespace troupe
