#pragma once

#include <rocksdb/comparator.h>

namespace troupe::storage {

/// Returns the comparator of the column family `data`: by key, and then the newest version first.
const rocksdb::Comparator* versioned_comparator();

} // namespace troupe::storage
