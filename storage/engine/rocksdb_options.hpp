#pragma once

#include "storage/engine/rocksdb_engine.hpp"
#include "storage/engine/rocksdb_failure_note.hpp"

#include <filesystem>
#include <functional>
#include <memory>
#include <rocksdb/db.h>
#include <string_view>
#include <vector>

namespace troupe::storage {

/// Settings of the whole database; `cache` and the write buffers share the memory of `options`.
rocksdb::DBOptions database_options(
  const rocksdb_options& options, const std::shared_ptr<rocksdb::Cache>& cache,
  std::shared_ptr<rocksdb_failure_note> failures = std::make_shared<rocksdb_failure_note>(),
  std::function<void()> on_log_line = {});

/// `default`, which RocksDB insists on and we leave empty, then the families in the order of their
/// numbers.
std::vector<rocksdb::ColumnFamilyDescriptor>
family_descriptors(const rocksdb_options& options, const std::shared_ptr<rocksdb::Cache>& cache);

/// Whether the next write may begin with an automatic flush. Never false when it does, unless
/// another thread writes or flushes meanwhile.
bool next_write_may_flush(const rocksdb::WriteBufferManager& buffers);

/// Makes the directory with mode 0700, also if it is there already.
/// @throws storage_error data_foreign if it holds anything that RocksDB did not make.
void prepare_directory(const std::filesystem::path& directory);

/// @throws storage_error with what RocksDB says unless `status` is ok.
void check(const rocksdb::Status& status, std::string_view doing);

storage_error to_error(const rocksdb::Status& status, std::string_view doing);

} // namespace troupe::storage
