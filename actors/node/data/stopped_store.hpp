#pragma once

#include "storage/engine/engine.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/mvcc/store.hpp"

#include <filesystem>
#include <memory>

namespace troupe {

/// The store of a member that is not running, for offline tools. The member cannot start meanwhile.
/// After a crash, the store lacks the last entries of the Raft log.
class stopped_store {
public:
  /// @throws storage_error `data_locked` if the member runs; another code, or
  /// std::filesystem::filesystem_error, if the directory has no usable store.
  explicit stopped_store(const std::filesystem::path& data_dir);

  mvcc::store& store() {
    return *store_;
  }

  /// Rewrites the store, and deletes the files of the Raft log that it no longer needs.
  /// @throws storage_error
  void defragment();

private:
  /// If root has run the tool, gives the files that it created to the owner of the directory.
  struct owner_keeper {
    ~owner_keeper();

    std::filesystem::path directory;
  };

  const std::string root_;
  storage::posix_file_system files_;
  std::unique_ptr<storage::directory_lock> lock_;
  owner_keeper owner_;
  std::unique_ptr<storage::engine> engine_;
  std::unique_ptr<mvcc::store> store_;
};

} // namespace troupe
