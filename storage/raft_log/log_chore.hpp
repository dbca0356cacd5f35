#pragma once

#include "storage/fs/file_system.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace troupe::storage {

/// What a Raft log needs of its files beside being written: those that are released become spares
/// or go, the one that is written next is made. All of this changes the directory, or the length of
/// a file, and so waits for the file system's journal, and with it for whatever others write on the
/// same disk: hundreds of milliseconds while a store is compacted. Another thread does it, and the
/// log is written on meanwhile.
struct log_chore {
  /// On any thread, once. @throws storage_error: then the log is done.
  void run();

  /// Outlives this.
  file_system* files = nullptr;
  std::string directory;
  /// Becomes `to`; is removed if that is empty. If this is, `to` is made anew, of zeros.
  std::string from;
  std::string to;
  /// Length that a file of zeros is to have afterwards.
  std::uint64_t bytes = 0;
  /// The file `to` is to be written next.
  bool is_next = false;
  /// That file: before `run` if an earlier chore has begun it; afterwards unless the disk has no
  /// room for it.
  std::unique_ptr<file> made;
};

/// Renames a file whose content is not needed, or removes it if `to` is empty. Returns false if
/// another program has removed it.
bool move_if_present(file_system& files, const std::string& from, const std::string& to);

} // namespace troupe::storage
