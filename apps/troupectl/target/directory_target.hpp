#pragma once

#include "apps/troupectl/target/backup_target.hpp"

namespace troupe::ctl {

/// Stores files with mode 0600 below `path`. The first write makes the directory and removes the
/// partial files of killed writers. If the directory vanishes later, as an unmounted volume does,
/// operations fail until it is back.
std::unique_ptr<backup_target> open_directory_target(const std::string& path);

} // namespace troupe::ctl
