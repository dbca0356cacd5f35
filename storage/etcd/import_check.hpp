#pragma once

#include "storage/engine/engine.hpp"
#include "storage/etcd/import_plan.hpp"

namespace troupe::etcd {

/// Reads a newly imported store and compares it with a fresh read of the file: the live keys, all
/// versions and the lease attachments by digest; every event, lease, user and role one by one.
/// @throws storage_error data_damaged on a difference.
void check_import(const import_plan& plan, const storage::read_view& store,
                  const progress_callback& on_progress);

} // namespace troupe::etcd
