#pragma once

#include "apps/troupe/flags/settings.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::options {

/// Collects the errors of a configuration file, so that one start reports all of them with their
/// lines. For flags and variables, the first error is thrown at once, except with --check.
class problem_list {
public:
  /// Further errors are only counted.
  static constexpr std::size_t max_reported = 100;

  /// For flags and variables.
  problem_list() = default;

  static problem_list for_file();

  /// Collects the errors of flags and variables too.
  static problem_list for_check();

  /// Records that `which` is set: at `line` of the file, or else with 0.
  void locate(const server_flag& which, std::size_t line);

  /// Adds an error. `line` is 0 if it concerns the whole file.
  void add(std::size_t line, const std::string& text);

  /// Skips the later rules that read this flag: their errors would only follow from a reported one.
  void mark_invalid(std::string_view flag_name);

  /// Runs `rule`, which reads `flag_names` and throws option_error if their values are wrong. The
  /// error gets the line of a flag that it names, or else of the first one that the file sets.
  void check(const std::vector<std::string_view>& flag_names, const std::function<void()>& rule);

  /// Returns the errors in the order of their lines.
  std::vector<std::string> texts() const;

private:
  bool collects_ = false;
  bool is_file_ = false;
  std::map<std::string_view, std::size_t> lines_;
  std::set<std::string_view> invalid_;
  std::vector<std::pair<std::size_t, std::string>> problems_;
  std::size_t omitted_ = 0;
};

} // namespace troupe::options
