#include "apps/troupectl/backup/time_text.hpp"

#include "actors/runtime/text/go_duration.hpp"
#include "apps/troupectl/exit.hpp"
#include "apps/troupectl/go_text.hpp"

#include <ctime>
#include <fmt/format.h>
#include <set>

namespace troupe::ctl {

namespace {

/// Removes and returns the longest prefix that consists of `characters`.
std::string take_any_of(std::string_view& text, std::string_view characters) {
  std::string taken{text.substr(0, text.find_first_not_of(characters))};
  text.remove_prefix(taken.size());
  return taken;
}

/// Returns 0 for an unknown unit.
std::int64_t unit_ms(const std::string& name) {
  static constexpr std::pair<std::string_view, std::int64_t> units[]{
    {" ms ", 1},
    {" s sec secs second seconds ", 1000},
    {" m min mins minute minutes ", 60'000},
    {" h hour hours ", 3'600'000},
    {" d day days ", 86'400'000},
    {" w week weeks ", 604'800'000}};
  for (const auto& [names, ms] : units)
    if (names.find(fmt::format(" {} ", name)) != std::string_view::npos)
      return ms;
  return 0;
}

/// Removes a prefix in a format of strptime(3). Changes nothing if it does not match.
bool take_fields(std::string_view& text, const char* format, std::tm& fields) {
  const std::string terminated{text};
  auto parsed = fields;
  const char* end = ::strptime(terminated.c_str(), format, &parsed);
  if (end == nullptr)
    return false;
  fields = parsed;
  text.remove_prefix(static_cast<std::size_t>(end - terminated.c_str()));
  return true;
}

std::tm local_fields(std::int64_t time_ms) {
  const std::time_t seconds = time_ms / 1000;
  std::tm fields{};
  ::localtime_r(&seconds, &fields);
  return fields;
}

/// Returns the times, in seconds, at which a clock shows `fields`.
std::set<std::int64_t> times_showing(const std::tm& fields, bool has_zone) {
  std::set<std::int64_t> times;
  for (const int daylight_saving : {0, 1}) {
    auto normalized = fields;
    normalized.tm_isdst = daylight_saving;
    const auto time =
      has_zone ? ::timegm(&normalized) - fields.tm_gmtoff : std::mktime(&normalized);
    if (time >= 0 && normalized.tm_mday == fields.tm_mday && normalized.tm_hour == fields.tm_hour
        && normalized.tm_min == fields.tm_min)
      times.insert(time);
  }
  return times;
}

} // namespace

std::int64_t wall_clock_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
}

std::optional<std::chrono::milliseconds> parse_period(std::string_view text) {
  constexpr double max_ms = 100 * 365 * 86'400'000.0;
  double total_ms = 0;
  do {
    const auto count = parse_duration(take_any_of(text, "0123456789.") + "s");
    take_any_of(text, " ");
    const auto unit = unit_ms(take_any_of(text, "abcdefghijklmnopqrstuvwxyz"));
    take_any_of(text, " ");
    if (!count || unit == 0)
      return std::nullopt;
    total_ms += std::chrono::duration<double>{*count}.count() * static_cast<double>(unit);
  } while (!text.empty());
  if (total_ms > max_ms)
    return std::nullopt;
  return std::chrono::milliseconds{static_cast<std::int64_t>(total_ms)};
}

std::int64_t parse_time(const std::string& text, std::int64_t now_ms) {
  const auto refusal = [&](const char* why) {
    return command_failed(exit_bad_arguments, fmt::format("the time {} {}", go::quote(text), why));
  };
  std::string_view rest = text;
  if (rest.ends_with(" ago"))
    if (const auto period = parse_period(rest.substr(0, rest.size() - 4)))
      return now_ms - period->count();
  auto fields = local_fields(now_ms);
  if (take_fields(rest, "yesterday", fields)) {
    --fields.tm_mday;
    ::timegm(&fields); // normalizes the date
  } else if (take_fields(rest, "%Y-%m-%d", fields)) {
    take_any_of(rest, "Tt");
  }
  fields.tm_sec = 0;
  fields.tm_gmtoff = 0;
  const bool has_clock = take_fields(rest, " %H:%M", fields);
  int fraction_ms = 0;
  if (take_fields(rest, ":%S", fields) && take_fields(rest, ".", fields))
    fraction_ms = std::stoi((take_any_of(rest, "0123456789") + "000").substr(0, 3));
  const bool has_zone = take_fields(rest, " %z", fields) || take_fields(rest, " UTC", fields)
                        || take_fields(rest, "z", fields);
  if (!has_clock || !rest.empty())
    throw refusal("is not valid; write it like '10m ago', '14:05', '2026-03-01 14:05:30' or "
                  "'2026-03-01T13:05:30Z'");
  const auto times = times_showing(fields, has_zone);
  if (times.empty())
    throw refusal("does not exist");
  if (times.size() > 1)
    throw refusal("occurs twice because of a clock change; add the UTC offset, such as +01:00");
  return *times.begin() * 1000 + fraction_ms;
}

std::string time_text(std::int64_t time_ms) {
  const auto at = local_fields(time_ms);
  const auto offset_minutes = std::abs(at.tm_gmtoff) / 60;
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}{}{:02}:{:02}", at.tm_year + 1900,
                     at.tm_mon + 1, at.tm_mday, at.tm_hour, at.tm_min, at.tm_sec,
                     std::abs(time_ms % 1000), at.tm_gmtoff < 0 ? '-' : '+', offset_minutes / 60,
                     offset_minutes % 60);
}

} // namespace troupe::ctl
