#pragma once

#include "actors/sim/core/event_queue.hpp"

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::sim::chart {

/// Returns valid UTF-8. Invalid bytes, and control characters other than the line feed, become
/// "\x1b" and the like.
std::string printable(std::string_view text);

/// Returns the text as character data for XML and HTML. Not for attributes.
std::string escape_markup(std::string_view text);

/// Returns the width in a monospace font. @pre the text is printable.
int columns_of(std::string_view text);

/// Returns one printable line of at most `columns`. It ends in an ellipsis if the text is longer.
std::string shorten(std::string_view text, int columns);

/// Breaks the text into printable lines, at spaces where possible. The last line is shortened.
std::vector<std::string> wrap(std::string_view text, int columns, std::size_t max_lines);

/// Splits "a=1, b=[2, 3]" or "state(a=1, b=[2, 3])" into "a=1" and "b=[2, 3]".
std::vector<std::string_view> split_fields(std::string_view state);

/// Returns the fields of `after` that differ from those of `before`. A nested structure that has
/// changed only in part yields fields such as "outer.inner=2".
std::vector<std::string> changed_fields(std::string_view before, std::string_view after);

/// Returns "vote" for "vote(term=2)" and for "vote term=2".
std::string_view message_name(std::string_view label);

/// Rounds a time as `format_time` does.
std::chrono::milliseconds shown_time(sim_time at);

/// Returns "1.204 s".
std::string format_time(sim_time at);

/// Returns "12 ms" or "3.2 s".
std::string format_span(sim_time span);

} // namespace troupe::sim::chart
