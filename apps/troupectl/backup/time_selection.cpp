#include "apps/troupectl/backup/time_selection.hpp"

#include "apps/troupectl/backup/backup_clock.hpp"
#include "apps/troupectl/command_line/time_text.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe::ctl {

namespace {

/// The states around one backup time.
struct time_match {
  std::int64_t time_ms = 0;
  /// The last state that was stored by that time.
  std::optional<backup_moment> before = {};
  /// Whether `before` is the state at that time.
  bool exact = false;
  /// The first state after it. Set only if `before` is not exact.
  std::optional<backup_moment> after = {};
  const char* problem = "is not in the backup";
};

/// Returns until when the state of `segment` was current, judging by its successor.
std::int64_t current_until_ms(const troupepb::SegmentHeader& segment,
                              const troupepb::SegmentHeader& next) {
  if (next.position().revision() == segment.position().revision()
      && next.position().index() == segment.position().index())
    return next.complete_until_ms();
  // Format 1 does not record idle intervals, but its writer stored a segment after five of them.
  if (!next.has_clock()
      && next.time_ms() - segment.complete_until_ms()
           <= 5 * next.interval_ms() + allowed_lag_ms(next.interval_ms()))
    return next.complete_until_ms() - next.interval_ms();
  return next.unchanged_until_ms();
}

void match_in_span(backup_files& files, const backup_span& span, time_match& match) {
  auto& moment = match.before.emplace(find_moment(files, span, {.time_ms = match.time_ms}));
  const auto is_current = [&] {
    return match.time_ms - moment.complete_until_ms <= allowed_lag_ms(moment.end.interval_ms());
  };
  match.exact = is_current();
  if (match.exact || moment.end.number() == span.end.number())
    return;
  const auto next = files.read_header(moment.end.number() + 1);
  moment.complete_until_ms =
    std::max(moment.complete_until_ms, std::min(match.time_ms, current_until_ms(moment.end, next)));
  match.exact = is_current();
  match.problem = "is in a pause: the backup was behind the cluster";
  if (!match.exact)
    match.after = find_moment(files, span, {.segment = next.number()});
}

time_match match_time(backup_files& files, const backup_catalog& catalog, std::int64_t time_ms,
                      std::uint64_t timeline) {
  const backup_span* started = nullptr;
  const backup_span* following = nullptr;
  for (const auto& span : catalog.spans) {
    if (timeline != 0 && span.timeline() != timeline)
      continue;
    if (span.bases.front().first_time_ms() <= time_ms)
      started = &span;
    else if (following == nullptr)
      following = &span;
  }
  time_match match{time_ms};
  if (started == nullptr && !catalog.damage.empty())
    throw backup_damaged(catalog.damage.back());
  if (started != nullptr && time_ms <= started->end.time_ms())
    match_in_span(files, *started, match);
  else if (started != nullptr && !started->damage.empty())
    throw backup_damaged(started->damage);
  else if (started != nullptr)
    match.before = find_moment(files, *started, {});
  if (!match.exact && !match.after && following != nullptr)
    match.after =
      find_moment(files, *following, {.segment = following->bases.front().first_segment()});
  return match;
}

bool is_inside_backup(const time_match& match) {
  return match.exact || (match.before && match.after);
}

/// Returns one match for each meaning of the wall time that remains possible; at least one.
std::vector<time_match> match_wall_time(backup_files& files, const backup_catalog& catalog,
                                        std::int64_t wall_ms, std::uint64_t timeline) {
  const auto& clock = catalog.tail.header.clock();
  std::vector<time_match> matches;
  for (const auto time_ms : backup_times_of(clock, wall_ms))
    matches.push_back(match_time(files, catalog, time_ms, timeline));
  if (matches.empty())
    return {match_time(files, catalog, 0, timeline)};
  // If the clock was already at its newest setting, only a stored state can contradict it.
  if (matches[0].exact && clock.periods_size() > 1
      && matches[0].time_ms >= clock.periods().rbegin()->from_ms())
    std::erase_if(matches, [](const time_match& match) { return !match.exact; });
  else if (std::ranges::any_of(matches, is_inside_backup))
    std::erase_if(matches, [](const time_match& match) { return !is_inside_backup(match); });
  else
    matches.resize(1);
  std::ranges::sort(matches, {}, &time_match::time_ms);
  return matches;
}

bool has_same_keys(const backup_moment& a, const backup_moment& b) {
  return a.revision == b.revision && a.end.base().timeline() == b.end.base().timeline();
}

} // namespace

std::int64_t allowed_lag_ms(std::int64_t interval_ms) {
  return std::max<std::int64_t>(interval_ms, 250);
}

backup_moment select_time(backup_files& files, const backup_catalog& catalog, std::int64_t wall_ms,
                          std::uint64_t timeline, bool accept_nearby) {
  const auto matches = match_wall_time(files, catalog, wall_ms, timeline);
  const auto& earliest = matches.front();
  if (std::ranges::all_of(matches, [&](const time_match& match) {
        return match.exact && has_same_keys(*match.before, *earliest.before);
      }))
    return *earliest.before;
  const moment_query query{.time_ms = wall_ms, .timeline = timeline};
  if (!earliest.before && !earliest.after)
    refuse_query(catalog, query, earliest.problem);
  auto nearby = earliest.before ? *earliest.before : *earliest.after;
  nearby.is_nearby = true;
  if (accept_nearby)
    return nearby;
  std::string text =
    matches.size() > 1 ? "is ambiguous, because the backup's clock was stepped" : earliest.problem;
  text += ". The nearest moments are:";
  for (const auto& match : matches)
    for (const auto* moment : {&match.before, &match.after})
      if (*moment)
        text += "\n  " + moment_text(catalog, **moment);
  refuse_query(catalog, query,
               fmt::format("{}\nSelect a revision, or add --accept-nearby for revision {}", text,
                           nearby.revision));
}

std::vector<troupepb::BackupPause> read_pauses(backup_files& files, const backup_catalog& catalog) {
  constexpr std::size_t max_pauses = 100;
  std::vector<troupepb::BackupPause> pauses;
  for (auto pause = catalog.tail.header.last_pause();
       !catalog.spans.empty() && pauses.size() < max_pauses
       && pause.first_segment() > catalog.spans.front().bases.front().first_segment();
       pause = files.read_header(pause.first_segment() - 1).last_pause())
    pauses.push_back(pause);
  std::ranges::reverse(pauses);
  return pauses;
}

} // namespace troupe::ctl
