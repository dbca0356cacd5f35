#pragma once

#include "apps/troupectl/backup/backup_catalog.hpp"

namespace troupe::ctl {

/// Selects a state in a backup. Without a revision, a time or a segment, it is the newest one.
struct moment_query {
  std::optional<std::int64_t> revision = {};
  /// In backup time, except for `backup_restorer::find` and `refuse_query`.
  std::optional<std::int64_t> time_ms = {};
  std::optional<std::uint64_t> segment = {};
  /// 0: any.
  std::uint64_t timeline = 0;
  /// See `select_time`.
  bool accept_nearby = false;
};

/// A state in a backup, and the files that restore it.
struct backup_moment {
  /// Any one of these suffices. Oldest first; never empty.
  std::vector<troupepb::BackupBase> bases;
  /// The replay stops after this segment, or before the first change above `revision`.
  troupepb::SegmentHeader end;
  std::int64_t revision = 0;
  /// Whether the query named the revision, so that every state with that revision answers it.
  bool by_revision = false;
  /// Unless `by_revision`: the state has every write up to this backup time.
  std::int64_t complete_until_ms = 0;
  /// Whether it stands in for a time whose state the backup does not have.
  bool is_nearby = false;
};

/// Returns whether `base` is too new for `query`.
bool starts_after(const troupepb::BackupBase& base, const moment_query& query);

/// Returns the span that answers `query`. Does no I/O.
/// @throws command_failed if there is none, or if the revision is in several timelines;
/// backup_damaged if unreadable files may hold the answer.
const backup_span& find_span(const backup_catalog& catalog, const moment_query& query);

/// Resolves `query` within the result of `find_span`. A time selects the last segment up to it.
/// @throws backup_damaged
backup_moment find_moment(backup_files& files, const backup_span& span, const moment_query& query);

/// Returns "timeline 1: revisions 5 to 9, TIME to TIME".
std::string span_text(const backup_catalog& catalog, const backup_span& span);

/// Returns "revision 5 of timeline 1, which has every write up to TIME".
std::string moment_text(const backup_catalog& catalog, const backup_moment& moment);

/// Throws command_failed with the query, `why` and the backup's spans.
[[noreturn]] void refuse_query(const backup_catalog& catalog, const moment_query& query,
                               std::string_view why);

} // namespace troupe::ctl
