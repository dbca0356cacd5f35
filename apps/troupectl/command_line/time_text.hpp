#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// Parses and formats times for people. A time is in milliseconds since 1970.
namespace troupe::ctl {

std::int64_t wall_clock_ms();

/// Parses an unsigned Go duration that may also have days, weeks, years of 365 days and spelled
/// units: "7d", "1h30m", "2 Hours 5 min".
std::optional<std::chrono::milliseconds> parse_period(std::string_view typed);

/// Parses "PERIOD ago", or "[DATE | today | yesterday] HH:MM[:SS[.fff]] [am | pm] [ZONE]" in any
/// order and case, which includes RFC 3339 and the output of date(1). ZONE is UTC, an offset or the
/// local zone's abbreviation. The defaults are the local zone, and today's date in the zone.
/// @param takes_day a day without a time stands for its start. Otherwise it is refused.
/// @throws command_failed, also for a local time that a clock change skips or repeats.
std::int64_t parse_time(const std::string& text, std::int64_t now_ms, bool takes_day = false);

/// Returns RFC 3339 in the local time zone, with milliseconds.
std::string time_text(std::int64_t time_ms);

} // namespace troupe::ctl
