// The syntax of a fault, `MILLISECONDS KIND [FIELD=VALUE ...]`. The simulator, the protocol lab and
// `troupe-lab cluster` each list their fields once, and parse and print them with these functions.
// They throw fault_text_error.

#pragma once

#include "actors/sim/core/script_text.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>

namespace troupe::sim {

/// A field that is bound to the variable with its value, and is valid as long as that is.
struct script_field {
  std::string_view name;
  /// The value when it was bound. If empty, the field is not printed.
  std::string text;
  /// Parses a value into the variable.
  std::function<void(std::string_view)> read;
  /// Another name, which is only read.
  std::optional<std::string_view> alias = {};
};

struct number_format {
  std::int64_t least = 0;
  /// The default is 31 years in milliseconds, so that a sum of times fits into nanoseconds.
  std::int64_t most = 1'000'000'000'000;
  /// This value is not printed.
  std::optional<std::int64_t> omitted = 0;
  /// A word such as "forever", and the value that it stands for.
  std::string_view word = {};
  std::optional<std::int64_t> word_value = {};
};

/// `what` names the number in an error.
std::int64_t parse_script_number(std::string_view what, std::string_view text,
                                 const number_format& format = {});

/// `Number` is an integer or a duration.
template <class Number>
script_field number_field(std::string_view name, Number& value, number_format format = {}) {
  if constexpr (sizeof(Number) < sizeof(std::int64_t))
    format.most = std::min<std::int64_t>(format.most, std::numeric_limits<Number>::max());
  const auto current = static_cast<std::int64_t>(value / Number{1});
  auto text = current == format.word_value ? std::string{format.word} : std::to_string(current);
  return {name, current == format.omitted ? "" : std::move(text),
          [=, &value](std::string_view given) {
            value = static_cast<Number>(parse_script_number(name, given, format));
          }};
}

/// Returns the position of `name`. An error calls it an unknown `what`, and lists the names.
std::size_t index_of_name(std::string_view what, std::string_view name,
                          const std::vector<std::string_view>& names);

/// Reads each `FIELD=VALUE` of an entry into its variable.
void read_fields(const script_entry& entry, const std::vector<script_field>& fields);

/// Returns `KIND [FIELD=VALUE ...]`.
std::string print_fields(std::string_view kind, const std::vector<script_field>& fields);

/// Returns what `parse(at, entry)` makes of each entry, ordered by time.
template <class Fault, class Parse>
std::vector<Fault> parse_fault_script(std::string_view text, Parse parse) {
  std::vector<Fault> script;
  for_each_script_entry(text, [&](const script_entry& entry) {
    if (entry.kind.empty())
      throw fault_text_error{"expected MILLISECONDS KIND [FIELD=VALUE ...]"};
    const std::chrono::milliseconds at{parse_script_number("the time in milliseconds", entry.at)};
    script.push_back(parse(at, entry));
  });
  std::ranges::stable_sort(script, {}, &Fault::at);
  return script;
}

} // namespace troupe::sim
