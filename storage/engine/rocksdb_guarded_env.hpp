#pragma once

#include <memory>
#include <rocksdb/env.h>
#include <string>

namespace troupe::storage {

/// Returns an environment for one database on `files`. It opens and changes no file once the
/// database's MANIFEST was moved, deleted or replaced; see `pinned_paths`.
std::unique_ptr<rocksdb::Env> make_guarded_env(const std::string& directory,
                                               const std::shared_ptr<rocksdb::FileSystem>& files);

} // namespace troupe::storage
