#pragma once

#include "actors/cli/flag_values.hpp"
#include "apps/troupe/flags/flag_set.hpp"
#include "apps/troupe/flags/value.hpp"

#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::options {

/// Start-up cannot go on. `what()` is for people.
class option_error : public std::runtime_error {
public:
  /// etcd's exit codes: 2 for a command line that cannot be read, 1 for what it asks.
  option_error(int exit_code, const std::string& text)
      : std::runtime_error{text}, exit_code{exit_code}, problems{text} {}

  /// Several errors of a configuration file. `what()` has one line for each.
  explicit option_error(std::vector<std::string> texts);

  /// For a cause outside the settings, which may pass: a file or a DNS record that is missing.
  static option_error transient(const std::string& text);

  int exit_code;
  std::vector<std::string> problems;
  bool is_transient = false;
};

/// The validated values of a `flag_set`, from the command line, the environment or a file.
class settings : private cli::flag_values {
public:
  settings() : settings{server_flags()} {}

  /// `known` must outlive the settings.
  explicit settings(const flag_set& known);

  const flag_set& known() const {
    return *set_;
  }

  /// As in etcd, an empty list of URLs selects the default.
  /// @pre problem_with(which, text) is empty.
  void set(const server_flag& which, std::string text);

  using flag_values::append, flag_values::set_list, flag_values::unset;

  bool is_set(std::string_view name) const {
    return given(name);
  }

  /// True if it is set to something that differs in meaning from the preset.
  bool differs(const server_flag& which) const;

  using flag_values::boolean, flag_values::bytes, flag_values::count, flag_values::duration,
    flag_values::integer, flag_values::list, flag_values::signed_bytes, flag_values::text;

  std::vector<url> urls(std::string_view name) const;

  /// Returns the flags that are set, by name.
  std::map<std::string, const server_flag*> flags() const;

private:
  const flag_set* set_;
};

/// Why `text` is no value of `which`; empty if it is one. An empty text is a value where the preset
/// is empty, and for URLs.
std::string problem_with(const server_flag& which, std::string_view text);

} // namespace troupe::options
