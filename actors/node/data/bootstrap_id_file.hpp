#pragma once

#include "messages/features.hpp"
#include "storage/fs/file_system.hpp"

#include <string>

namespace troupe {

/// Returns the copy of the bootstrap id in a data directory, or none if its file is missing or
/// corrupt. After a crash the state may lack the id until a leader has confirmed the log.
/// @throws storage_error if the file cannot be read.
bootstrap_id read_bootstrap_id(storage::file_system& files, const std::string& directory);

/// Stores it durably, unless the file already holds it. @throws storage_error.
void write_bootstrap_id(storage::file_system& files, const std::string& directory, bootstrap_id id);

} // namespace troupe
