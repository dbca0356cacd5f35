#pragma once

#include "actors/node/data/data_directory.hpp"
#include "messages/membership.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// The files of a member that can no longer run on them, in its data directory and its log
/// directory. Functions throw storage_error or std::filesystem::filesystem_error.
class old_files {
public:
  /// Creates the data directory if it is missing. `wal_dir` may be empty.
  old_files(storage::file_system& files, const std::filesystem::path& data_dir,
            const std::filesystem::path& wal_dir);

  /// Returns their member, from the identity or else from the log; nothing if neither is readable.
  std::optional<data_identity> owner() const;

  /// Returns whether `set_aside` may be used: the files have an owner or are marked as outdated,
  /// and are not part of an incomplete restore.
  bool can_set_aside() const;

  /// Returns the member lists in the directory, including those that were set aside.
  std::vector<configuration> member_lists() const;

  /// To be called before the membership changes, so that a failure does not repeat that change at
  /// each start. Checks that files from other volumes fit, and completes an interrupted move.
  void prepare();

  /// Moves the files to a new directory `set-aside-N` in the data directory, and stores `next` as
  /// its identity. Mount points, symlinks to volumes, and unknown files in the data directory stay.
  /// After a crash the directory is unchanged or marked as outdated, and never looks empty.
  void set_aside(const data_identity& next);

private:
  void move_all();
  /// Returns the bytes in `directory` if it is on another file system, or else 0.
  std::uintmax_t bytes_to_copy(const std::filesystem::path& directory) const;
  std::vector<std::string> names_in(const std::filesystem::path& directory) const;
  std::vector<std::string> log_names() const;
  void move_into(const std::filesystem::path& directory, const std::filesystem::path& source);
  void copy_durably(const std::filesystem::path& source, const std::filesystem::path& target);

  storage::file_system& files_;
  std::filesystem::path root_;
  std::filesystem::path draft_ = root_ / "set-aside.tmp";
  data_directory directory_;
  std::filesystem::path log_;
};

} // namespace troupe
