#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::cli {

/// The type of a flag's value. value_text.hpp has the parsers.
enum class flag_kind : std::uint8_t {
  boolean,      // a bare --flag means true
  integer,      // signed, 64 bits
  count,        // unsigned, 64 bits
  duration,     // as in Go: 300ms, 1h30m
  bytes,        // a count, or a number with a unit such as M or G
  signed_bytes, // the same with an optional minus sign
  text,
  list,    // comma-separated, or the values of a repeated flag
  urls,    // comma-separated scheme://host:port
  ignored, // any value, or none
};

/// Describes one flag of any program. It does not own its strings.
struct flag {
  std::string_view name;
  flag_kind kind;
  /// The default value, as a user would write it.
  std::string_view preset;
  std::string_view help;
  /// The short form, such as 'w' for -w. 0: none.
  char letter = 0;
  /// Space-separated values for shell completion.
  std::string_view choices = {};
  /// etcdctl lacks this flag, so troupectl hides it when it is called by that name.
  bool added = false;
  /// The value's placeholder in `describe_flags`.
  std::string_view value_name = {};
};

} // namespace troupe::cli
