#pragma once

#include "storage/storage_error.hpp"

namespace troupe::storage {

/// A read of the store met a bad checksum or an I/O error. It returned nothing wrong, and the
/// engine stays usable. A reader fails the one request; the engine reports the failure to the scrub
/// itself.
class read_error : public storage_error {
public:
  explicit read_error(const storage_error& cause) : storage_error(cause) {}
};

} // namespace troupe::storage
