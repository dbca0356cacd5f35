#pragma once

#include "messages/ids.hpp"
#include "messages/proto/changes.pb.h"
#include "storage/mvcc/store.hpp"

#include <cstddef>
#include <string>

namespace troupe::changes {

/// Returns the serialized `troupepb::ChangesResponse` to a request. The page ends with the change
/// that makes it reach `page_bytes`. Thread-safe. @throws storage_error
std::string read_page(const mvcc::store& store, cluster_id cluster,
                      const troupepb::ChangesRequest& request,
                      std::size_t page_bytes = std::size_t{1} << 20);

} // namespace troupe::changes
