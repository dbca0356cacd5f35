#pragma once

#include "actors/node/node_config.hpp"
#include "actors/peer/inquiry.hpp"
#include "storage/fs/file_system.hpp"

#include <memory>

namespace troupe {

/// Asks the peers before --force-new-cluster removes them. Changes no file.
/// @throws launch_error if they are a quorum. If the last launch had the flag too, it may have been
/// left in place, and this member counts for that quorum.
void check_force(const node_config& config, storage::file_system& files,
                 std::shared_ptr<tls::tls_context> tls, std::shared_ptr<const clock> time);

/// Records in the data directory whether this launch has the flag. @throws storage_error
void record_force(const node_config& config, storage::file_system& files);

} // namespace troupe
