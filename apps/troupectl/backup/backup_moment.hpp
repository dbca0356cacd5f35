#pragma once

#include "apps/troupectl/backup/backup_catalog.hpp"

namespace troupe::ctl {

/// Selects a state in a backup. With neither a revision nor a time, it is the newest one.
struct moment_query {
  std::optional<std::int64_t> revision = {};
  std::optional<std::int64_t> time_ms = {};
  /// 0: any.
  std::uint64_t timeline = 0;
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
};

/// Returns whether `base` is too new for the revision or time of `query`.
bool starts_after(const troupepb::BackupBase& base, const moment_query& query);

/// Returns the span that answers `query`. Does no I/O.
/// @throws command_failed if there is none, or if the revision is in several timelines;
/// backup_damaged if unreadable files may hold the answer.
const backup_span& find_span(const backup_catalog& catalog, const moment_query& query);

/// Resolves `query` within the result of `find_span`. A time selects the last segment up to it.
/// @throws backup_damaged
backup_moment find_moment(backup_files& files, const backup_span& span, const moment_query& query);

/// Returns "timeline 1: revisions 5 to 9, TIME to TIME".
std::string span_text(const backup_span& span);

} // namespace troupe::ctl
