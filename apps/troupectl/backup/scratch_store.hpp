#pragma once

#include "apps/troupectl/backup/backup_restorer.hpp"
#include "apps/troupectl/transfer/range_pages.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "storage/fs/temporary_file.hpp"

#include <csignal>

namespace troupe {
class stopped_store;
} // namespace troupe

namespace troupe::ctl {

/// A moment of a continuous backup, restored into `scratch_directory()` until this is destroyed.
class scratch_store {
public:
  /// Throws as `backup_restorer` does.
  scratch_store(backup_restorer& from, const backup_moment& moment);
  ~scratch_store();

  /// Reads `key` to `end` of `range`. The result must not outlive this store.
  page_source pages(const paged_range& range) const;

  /// Reads all keys back from disk, and compares them with the hash that the replay computed.
  /// @throws command_failed, restore_canceled
  void check_keys(const restore_progress& shown) const;

  /// Writes the store as `snapshot save` does. @throws restore_canceled, std::system_error
  void save(temporary_file& file, const restore_progress& shown) const;

private:
  /// Ignores SIGPIPE while it lives, so that a closed pipe does not leave the directory behind.
  struct pipe_guard {
    decltype(SIG_DFL) previous = std::signal(SIGPIPE, SIG_IGN);

    ~pipe_guard() {
      std::signal(SIGPIPE, previous);
    }
  };

  pipe_guard pipe_guard_;
  temporary_directory directory_;
  std::unique_ptr<stopped_store> restored_;
};

} // namespace troupe::ctl
