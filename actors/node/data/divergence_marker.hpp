#pragma once

#include "storage/fs/file_system.hpp"

#include <string>

/// The file `diverged` marks a data directory whose committed entries conflict with the leader's.
/// The commit index on disk lags, so without it a restart could overwrite those entries. It also
/// marks the directory of a second bootstrap. It holds the explanation, as text.
namespace troupe {

/// Writes the marker durably. @throws storage_error
void mark_diverged(storage::file_system& files, const std::string& directory,
                   const std::string& explanation);

/// @throws storage_error `data_foreign`, with the explanation, if the directory has the marker.
void refuse_diverged(storage::file_system& files, const std::string& directory);

/// Removes the marker durably, if there is one. @throws storage_error
void clear_diverged(storage::file_system& files, const std::string& directory);

} // namespace troupe
