#pragma once

#include "messages/ids.hpp"
#include "storage/fs/file_system.hpp"
#include "storage/storage_error.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe {

/// Who a data directory belongs to; decided once, when it is founded.
struct data_identity {
  cluster_id cluster;
  member_id member;
  /// The cluster was there before this member: it founds nothing.
  bool joined = false;

  friend bool operator==(const data_identity&, const data_identity&) = default;
};

/// Returns whether a name in `state/` or in a log's directory is that of a member's data. A lock
/// file and the files of other programs are not.
bool is_data_name(const std::string& name);

/// Returns the owner that the first readable segment header in a log's directory names.
std::optional<data_identity> log_owner(storage::file_system& files, const std::string& log_path);

/// Returns the error for damage that keeps a member from starting, with the ways out.
storage::storage_error damage_error(const std::string& what, const std::string& data_dir);

/// Whether a file of this name in a data directory describes its member, and so has to move with
/// it.
bool is_member_file(std::string_view name);

/// The places in a node's data directory:
///
///   identity   which member of which cluster this is, and where its log is
///   log/       the Raft log, unless it is in a --wal-dir; see log_directory.hpp
///   state/     the state machine
///   incoming/  the state of another member, as far as it has come; see installation.hpp
///   installation   which entry it ends with; it is whole and takes the place of `state/`
///   members    who the others are, for a member that cannot read its state; known_members.hpp
///   quarantine the state is wrong, or was; see quarantine.hpp
///   log-end    an entry that the log has reached; see directory_upkeep.hpp
///   lost-tail  what an unreadable end of the log may have held; see log_recovery.hpp
///   scrub      the progress of the scrub; see member_scrub.hpp
///   outgoing/  a checkpoint of the state, while another member gets it
///   replaced-state/  the last corrupt state that was replaced, kept for inspection
///   fixtures/  self-signed certificates; see self_signed.hpp
///   member/snap  a file that keeps etcd from starting here; see etcd_files.hpp
///   member-stamp  shows whether `member/` was removed or replaced; see member_directory.hpp
///   member/troupe/  instead of all this, a data directory of its own; see nested_directory.hpp
///   restoring  empty: what is here is half of a restored backup
///   disowned   why the directory is not used any more, for people
///   diverged   committed entries conflict with the leader's; see divergence_marker.hpp
///   forced     empty: the last start had --force-new-cluster
///   set-aside-N/  the files of a member that was replaced; see old_files.hpp
class data_directory {
public:
  static constexpr const char* identity_name = "identity";
  static constexpr const char* restoring_name = "restoring";
  static constexpr const char* disowned_name = "disowned";
  static constexpr const char* fixtures_name = "fixtures";
  /// The log's directory if another program uses the name `log`.
  static constexpr const char* other_log_name = "raft-segments";

  /// Makes the directory, 0700 and durably in its parent, if it is missing. The parent must exist.
  data_directory(storage::file_system& files, std::string path);

  /// Opens a directory that exists, without changing its mode.
  static data_directory existing(storage::file_system& files, std::string path) {
    return data_directory{std::move(path), files};
  }

  /// Empty for a directory that was never founded. @throws storage_error data_damaged if the file
  /// is not readable as an identity, or while a restore goes on or has not been finished;
  /// data_foreign if `log/` or `state/` has files and there is no identity; data_outdated if it was
  /// disowned.
  std::optional<data_identity> identity() const;

  /// Writes the identity so that a crash leaves it whole or not there. @pre identity() is empty.
  void found(const data_identity& identity);

  /// Its member has promised more than is here: `identity` refuses the directory from now on. Else
  /// each start would raise the boot count, until the other members took it for a newer one.
  void disown(const std::string& why);

  /// Until `end_restore` the directory is nobody's, also after a crash: `identity` refuses it.
  void begin_restore();

  /// Everything in it is on disk and whole.
  void end_restore();

  /// Reads the recorded directory of the Raft log; `log/` if none is recorded.
  std::string log_path() const;

  /// Records the directory of the Raft log, atomically and durably. @pre there is an identity.
  void record_log_path(const std::string& path);

  std::string state_path() const {
    return path_ + "/state";
  }

private:
  data_directory(std::string path, storage::file_system& files)
      : files_(files), path_(std::move(path)) {}

  std::string identity_path() const {
    return path_ + "/" + identity_name;
  }

  storage::file_system& files_;
  std::string path_;
};

} // namespace troupe
