#pragma once

#include "actors/cli/flag.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cli {

/// The values of a command's flags, as text. A flag that is not given has its preset. The caller
/// validates a value before it sets it, because each program has its own syntax and error texts.
class flag_values {
public:
  /// The flags must outlive the values. Of two flags with the same name, the first counts.
  explicit flag_values(std::vector<const flag*> known);

  const std::vector<const flag*>& known() const {
    return known_;
  }

  /// These return null for an unknown flag.
  const flag* find(std::string_view name) const;
  const flag* find(char letter) const;

  void set(const flag& which, std::string text);

  /// Adds to a list that is given already, and otherwise replaces the preset.
  void append(const flag& which, const std::string& text);

  /// Sets a list whose items may contain commas.
  void set_list(const flag& which, std::vector<std::string> items);

  void unset(const flag& which);

  /// True if the flag is set, even to its preset. False for an unknown flag.
  bool given(std::string_view name) const;

  /// For these, the flag must be known, and its text must be a value of the type.
  const std::string& text(std::string_view name) const;
  bool boolean(std::string_view name) const;
  std::int64_t integer(std::string_view name) const;
  std::uint64_t count(std::string_view name) const;
  std::uint64_t bytes(std::string_view name) const;
  std::int64_t signed_bytes(std::string_view name) const;
  std::chrono::nanoseconds duration(std::string_view name) const;
  std::vector<std::string> list(std::string_view name) const;

private:
  struct value {
    std::string text;
    bool is_given = false;
    /// Only after `set_list`.
    std::optional<std::vector<std::string>> items = {};
  };

  std::vector<const flag*> known_;
  std::map<std::string_view, value> values_;
};

} // namespace troupe::cli
