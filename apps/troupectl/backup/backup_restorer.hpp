#pragma once

#include "apps/troupectl/backup/backup_moment.hpp"
#include "apps/troupectl/transfer/restoring.hpp"

namespace troupe::ctl {

/// Restores moments of a continuous backup, with progress and warnings on standard error. A
/// backup_damaged from it names the last restorable revision. Functions also throw
/// restore_canceled and the errors of `rethrow_restore_error`.
class backup_restorer {
public:
  /// Reads the catalog. @throws command_failed if there is no backup at `location`.
  backup_restorer(context& it, restore_progress& shown, const std::string& location);

  backup_files& files() {
    return files_;
  }

  const backup_catalog& catalog() const {
    return catalog_;
  }

  /// Takes the time of `query` by the wall clock.
  backup_moment find(const moment_query& query);

  /// Sets `backup`, `confirm_import` and `replay` of `order`, fills its `recovery`, and runs it.
  /// Uses the newest intact base.
  restored_directory restore(const backup_moment& moment, restore_order order);

  /// The number of the cluster's hashes that replays have reproduced.
  std::uint64_t matched_hashes() const {
    return matched_hashes_;
  }

  /// Throws backup_damaged with `damage` and the last revision up to `query` whose files are
  /// intact. Reads those files. Says instead that the moment has expired, if it has meanwhile.
  [[noreturn]] void fail(const std::string& damage, const moment_query& query);

private:
  troupepb::BackupSegment read_segment(const troupepb::BackupBase& base, std::uint64_t number);
  /// Returns the number of the last segment that it has read.
  std::uint64_t replay(const troupepb::BackupBase& base, const backup_moment& moment,
                       changes::replayer& store);
  void apply(const troupepb::BackupBase& base, troupepb::Change& change, changes::replayer& store);
  std::optional<troupepb::SegmentHeader> last_intact(const troupepb::BackupBase& base,
                                                     std::uint64_t last);
  void warn(const std::string& text);

  context& it_;
  restore_progress& shown_;
  backup_files files_;
  backup_catalog catalog_;
  std::uint64_t matched_hashes_ = 0;
  /// A segment with a valid checksum that the replayer has rejected; 0 if none.
  std::uint64_t rejected_segment_ = 0;
};

} // namespace troupe::ctl
