#include "apps/troupectl/backup/backup_moment.hpp"

#include "apps/troupectl/command_line/time_text.hpp"

#include <fmt/format.h>

namespace troupe::ctl {

namespace {

bool reaches(const backup_span& span, const moment_query& query) {
  if (query.revision)
    return *query.revision <= span.end.position().revision();
  if (query.segment)
    return *query.segment <= span.end.number();
  return query.time_ms ? *query.time_ms <= span.end.time_ms() : span.damage.empty();
}

/// Bisects the segments from `low` to `high`, of which the first is not after `time_ms`. An
/// unreadable segment counts as later, and is an error only if it follows the result directly.
troupepb::SegmentHeader last_segment_until(backup_files& files, std::uint64_t low,
                                           std::uint64_t high, std::int64_t time_ms) {
  std::string damage;
  while (low < high) {
    const auto middle = high - (high - low) / 2;
    try {
      if (files.read_header(middle).time_ms() <= time_ms) {
        low = middle;
        continue;
      }
      damage.clear();
    } catch (const backup_damaged& error) {
      damage = error.what();
    }
    high = middle - 1;
  }
  auto found = files.read_header(low);
  if (!damage.empty() && found.time_ms() < time_ms)
    throw backup_damaged(damage);
  return found;
}

} // namespace

bool starts_after(const troupepb::BackupBase& base, const moment_query& query) {
  return base.first_revision() > query.revision.value_or(INT64_MAX)
         || base.first_time_ms() > query.time_ms.value_or(INT64_MAX)
         || base.first_segment() > query.segment.value_or(UINT64_MAX);
}

const backup_span& find_span(const backup_catalog& catalog, const moment_query& query) {
  const backup_span* last_started = nullptr;
  const backup_span* found = nullptr;
  for (const auto& span : catalog.spans) {
    if ((query.timeline != 0 && span.timeline() != query.timeline)
        || starts_after(span.bases.front(), query))
      continue;
    last_started = &span;
    if (!reaches(span, query))
      continue;
    if (query.revision && found != nullptr && found->timeline() != span.timeline())
      refuse_query(catalog, query, "is in several timelines; choose one with --timeline");
    found = &span;
  }
  if (found != nullptr && (query.revision || found == last_started))
    return *found;
  if (last_started != nullptr && !last_started->damage.empty())
    throw backup_damaged(last_started->damage);
  if (last_started == nullptr && !catalog.damage.empty())
    throw backup_damaged(catalog.damage.back());
  refuse_query(catalog, query, "is not in the backup");
}

backup_moment find_moment(backup_files& files, const backup_span& span, const moment_query& query) {
  backup_moment moment{span.bases, span.end};
  std::erase_if(moment.bases, [&](const auto& base) { return starts_after(base, query); });
  if (query.time_ms)
    moment.end = last_segment_until(files, moment.bases.back().first_segment(), span.end.number(),
                                    *query.time_ms);
  else if (query.segment)
    moment.end = files.read_header(*query.segment);
  moment.complete_until_ms = moment.end.complete_until_ms();
  moment.revision = query.revision.value_or(moment.end.position().revision());
  moment.by_revision = query.revision.has_value();
  return moment;
}

std::string span_text(const backup_catalog& catalog, const backup_span& span) {
  const auto& first = span.bases.front();
  return fmt::format("timeline {}: revisions {} to {}, {} to {}", span.timeline(),
                     first.first_revision(), span.end.position().revision(),
                     catalog.wall_text(first.first_time_ms()),
                     catalog.wall_text(span.end.time_ms()));
}

std::string moment_text(const backup_catalog& catalog, const backup_moment& moment) {
  auto text =
    fmt::format("revision {} of timeline {}", moment.revision, moment.end.base().timeline());
  if (!moment.by_revision)
    text += ", which has every write up to " + catalog.wall_text(moment.complete_until_ms);
  return text;
}

void refuse_query(const backup_catalog& catalog, const moment_query& query, std::string_view why) {
  std::string text = query.revision  ? fmt::format("revision {}", *query.revision)
                     : query.time_ms ? time_text(*query.time_ms)
                     : query.segment ? fmt::format("segment {}", *query.segment)
                                     : "the end";
  if (query.timeline != 0)
    text += fmt::format(" of timeline {}", query.timeline);
  text += fmt::format(" {}. The backup has:", why);
  for (const auto& span : catalog.spans)
    text += "\n  " + span_text(catalog, span);
  throw command_failed(exit_error, text);
}

} // namespace troupe::ctl
