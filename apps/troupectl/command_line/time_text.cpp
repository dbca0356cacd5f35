#include "apps/troupectl/command_line/time_text.hpp"

#include "actors/runtime/text/go_duration.hpp"
#include "actors/runtime/text/lower_case.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <ctime>
#include <fmt/format.h>
#include <set>
#include <sstream>
#include <utility>

namespace troupe::ctl {

namespace {

constexpr std::string_view decimal_digits = "0123456789";
constexpr std::string_view ascii_letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/// Removes and returns the longest prefix that consists of `characters`.
std::string take_any_of(std::string_view& text, std::string_view characters) {
  std::string taken{text.substr(0, text.find_first_not_of(characters))};
  text.remove_prefix(taken.size());
  return taken;
}

/// Returns `text` with one space for each run of white space and none at its ends. No-break spaces
/// count, because formatted times have them.
std::string with_plain_spaces(std::string_view text) {
  std::string spaced{text};
  for (const std::string_view space : {"\u00a0", "\u202f"})
    boost::algorithm::replace_all(spaced, space, " ");
  std::string result;
  std::istringstream words{spaced};
  for (std::string word; words >> word;)
    result += (result.empty() ? "" : " ") + word;
  return result;
}

/// Returns 0 for an unknown unit, and for "M": a --keep meant in months must not become minutes.
std::int64_t unit_ms(const std::string& name) {
  static constexpr std::pair<std::string_view, std::int64_t> units[]{
    {" ms ", 1},
    {" s sec secs second seconds ", 1000},
    {" m min mins minute minutes ", 60'000},
    {" h hr hrs hour hours ", 3'600'000},
    {" d day days ", 86'400'000},
    {" w wk wks week weeks ", 604'800'000},
    {" y yr yrs year years ", 365 * 86'400'000LL}};
  for (const auto& [names, ms] : units)
    if (name != "M" && names.contains(fmt::format(" {} ", lower_case(name))))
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

/// The parts of a typed time, each of which may occur once.
struct typed_time {
  /// Only the hour, the minute and the second are set.
  std::optional<std::tm> clock;
  int fraction_ms = 0;
  /// Only the month and the day are set.
  std::optional<std::tm> date;
  /// As in `std::tm`.
  std::optional<int> year, weekday;
  std::optional<int> days_back;
  std::optional<long> utc_offset_s;
  /// In lower case.
  std::string zone_name;

  /// Removes one part from the front of `text`, which is in lower case. Returns false if there is
  /// none, or if it repeats or contradicts an earlier one.
  bool take_part(std::string_view& text) {
    std::tm found{};
    if (!date && !year && take_fields(text, "%Y-%m-%d", found)) {
      date = found;
      year = found.tm_year;
      take_fields(text, "t", found);
    } else if (!clock && take_clock(text)) {
      return true;
    } else if (!date && (take_fields(text, "%b %d", found) || take_fields(text, "%d %b", found))) {
      date = found;
    } else if (!weekday && take_fields(text, "%a", found)) {
      weekday = found.tm_wday;
    } else if (!utc_offset_s && take_fields(text, "%z", found)) {
      utc_offset_s = found.tm_gmtoff;
    } else if (date && !year && take_fields(text, "%Y", found)) {
      year = found.tm_year;
    } else {
      return add_word(take_any_of(text, ascii_letters));
    }
    return true;
  }

  /// Removes "14:05", "14:05:30.5", "2:05 pm" or "2pm".
  bool take_clock(std::string_view& text) {
    auto rest = text;
    std::tm found{};
    if (!take_fields(rest, "%H", found))
      return false;
    const bool has_minute = take_fields(rest, ":%M", found);
    if (has_minute && take_fields(rest, ":%S", found) && rest.size() > 1
        && (rest[0] == '.' || rest[0] == ',') && decimal_digits.contains(rest[1])) {
      rest.remove_prefix(1);
      fraction_ms = std::stoi((take_any_of(rest, decimal_digits) + "00").substr(0, 3));
    }
    const bool pm = take_fields(rest, " pm", found) || take_fields(rest, " p.m.", found);
    if (pm || take_fields(rest, " am", found) || take_fields(rest, " a.m.", found)) {
      if (found.tm_hour < 1 || found.tm_hour > 12)
        return false;
      found.tm_hour = found.tm_hour % 12 + (pm ? 12 : 0);
    } else if (!has_minute) {
      return false;
    }
    clock = found;
    text = rest;
    return true;
  }

  bool add_word(const std::string& word) {
    if (word == "today" || word == "yesterday")
      return !std::exchange(days_back, word == "today" ? 0 : 1);
    if (word == "utc" || word == "gmt" || word == "z")
      return std::exchange(utc_offset_s, 0).value_or(0) == 0;
    return word == "at" || (!word.empty() && std::exchange(zone_name, word).empty());
  }

  bool is_complete() const {
    return clock && (date ? !days_back : !weekday);
  }

  /// Takes the missing parts of the date from `now_ms`, as a clock in the typed zone shows it.
  std::tm completed(std::int64_t now_ms) const {
    auto fields = local_fields(now_ms);
    if (const std::time_t shifted = now_ms / 1000 + utc_offset_s.value_or(0); utc_offset_s)
      ::gmtime_r(&shifted, &fields);
    fields.tm_mday -= days_back.value_or(0);
    ::timegm(&fields); // normalizes the date
    if (date) {
      const bool is_ahead =
        std::pair{date->tm_mon, date->tm_mday} > std::pair{fields.tm_mon, fields.tm_mday};
      fields.tm_year = year.value_or(fields.tm_year - (is_ahead ? 1 : 0));
      fields.tm_mon = date->tm_mon;
      fields.tm_mday = date->tm_mday;
    }
    fields.tm_hour = clock->tm_hour;
    fields.tm_min = clock->tm_min;
    fields.tm_sec = clock->tm_sec;
    return fields;
  }

  /// Other zones are unknown, because their abbreviations are ambiguous.
  bool is_local_zone_at(std::int64_t time_s) const {
    const auto local = local_fields(time_s * 1000);
    return zone_name == lower_case(local.tm_zone)
           && utc_offset_s.value_or(local.tm_gmtoff) == local.tm_gmtoff;
  }

  /// Returns the times, in seconds, that match all parts.
  std::set<std::int64_t> matching_times(std::int64_t now_ms) const {
    const auto fields = completed(now_ms);
    std::set<std::int64_t> times;
    for (const int daylight_saving : {0, 1}) {
      auto shown = fields;
      shown.tm_isdst = daylight_saving;
      const auto time = utc_offset_s ? ::timegm(&shown) - *utc_offset_s : std::mktime(&shown);
      if (time >= 0 && shown.tm_mday == fields.tm_mday && shown.tm_hour == fields.tm_hour
          && shown.tm_min == fields.tm_min && weekday.value_or(shown.tm_wday) == shown.tm_wday
          && (zone_name.empty() || is_local_zone_at(time)))
        times.insert(time);
    }
    return times;
  }
};

} // namespace

std::int64_t wall_clock_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
}

std::optional<std::chrono::milliseconds> parse_period(std::string_view typed) {
  const auto spaced = with_plain_spaces(typed);
  std::string_view text = spaced;
  constexpr double max_ms = 100 * 365 * 86'400'000.0;
  double total_ms = 0;
  do {
    const auto count = parse_duration(take_any_of(text, "0123456789.") + "s");
    take_any_of(text, " ");
    const auto unit = unit_ms(take_any_of(text, ascii_letters));
    take_any_of(text, ", ");
    if (!count || unit == 0)
      return std::nullopt;
    total_ms += std::chrono::duration<double>{*count}.count() * static_cast<double>(unit);
  } while (!text.empty());
  if (total_ms > max_ms)
    return std::nullopt;
  return std::chrono::milliseconds{static_cast<std::int64_t>(total_ms)};
}

std::int64_t parse_time(const std::string& text, std::int64_t now_ms, bool takes_day) {
  const auto refusal = [&](const char* why) {
    return command_failed(exit_bad_arguments, fmt::format("the time {} {}", go::quote(text), why));
  };
  const auto spaced = with_plain_spaces(text);
  const auto lower = lower_case(spaced);
  if (lower.ends_with(" ago"))
    if (const auto period = parse_period(spaced.substr(0, spaced.size() - 4)))
      return now_ms - period->count();
  typed_time typed;
  bool valid = true;
  for (std::string_view rest = lower; valid && !rest.empty(); take_any_of(rest, ", "))
    valid = typed.take_part(rest);
  if (valid && !typed.clock && (typed.date || typed.days_back)) {
    if (!takes_day)
      throw refusal("is a whole day; add a time, such as 00:00 or 23:59");
    typed.clock.emplace();
  }
  if (!valid || !typed.is_complete())
    throw refusal("is not valid; write it like '10m ago', '14:05', '2026-03-01 14:05:30' or "
                  "'2026-03-01T13:05:30Z'");
  const auto times = typed.matching_times(now_ms);
  if (times.empty() && !typed.zone_name.empty())
    throw refusal("has a word that is neither UTC nor the local zone at that time; write the UTC "
                  "offset, such as -08:00");
  if (times.empty())
    throw refusal("does not exist");
  if (times.size() > 1)
    throw refusal("occurs twice because of a clock change; add the UTC offset, such as +01:00");
  return *times.begin() * 1000 + typed.fraction_ms;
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
