#pragma once

#include "actors/runtime/counters/meter.hpp"
#include "storage/fs/guarded_file_system.hpp"

#include <memory>

namespace troupe::metrics {

/// Returns a `guarded_file_system` that counts the bytes written to its files, and how long they
/// take to be on disk.
std::shared_ptr<storage::file_system> measure(std::shared_ptr<storage::file_system> files,
                                              std::shared_ptr<const storage::pinned_paths> pins,
                                              meter with);

} // namespace troupe::metrics
