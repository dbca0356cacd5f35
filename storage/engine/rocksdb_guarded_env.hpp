#pragma once

#include <memory>
#include <rocksdb/env.h>
#include <string>

namespace troupe::storage {

/// Returns an environment for one database. It opens and changes no file once the database's
/// MANIFEST was moved, deleted or replaced; see `pinned_paths`.
/// @param retries_reads a read that fails is repeated for 1.5 s.
std::unique_ptr<rocksdb::Env> make_guarded_env(const std::string& directory, bool retries_reads);

} // namespace troupe::storage
