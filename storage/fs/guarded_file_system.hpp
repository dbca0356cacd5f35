#pragma once

#include "storage/fs/file_system.hpp"
#include "storage/fs/pinned_paths.hpp"

#include <memory>

namespace troupe::storage {

/// Returns a file system that checks `pins` before it opens or changes anything by path.
std::shared_ptr<file_system> guard(std::shared_ptr<file_system> files,
                                   std::shared_ptr<const pinned_paths> pins);

} // namespace troupe::storage
