#pragma once

#include "messages/witness.hpp"
#include "storage/fs/file_system.hpp"

#include <optional>
#include <string>

namespace troupe {

/// Returns the newest witness record that this member has seen; none if the file is missing or
/// corrupt. @throws storage_error
std::optional<witness_memory> read_witness_file(storage::file_system& files,
                                                const std::string& directory);

/// Logs a failure: without the file, the member only detects fewer rollbacks of the witness.
void write_witness_file(storage::file_system& files, const std::string& directory,
                        const witness_memory& seen);

} // namespace troupe
