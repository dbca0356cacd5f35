#include "actors/lab/run/determinism.hpp"

#include <algorithm>
#include <charconv>
#include <fmt/format.h>
#include <sstream>

namespace troupe::lab::detail {

namespace {

std::string trace_text(const definition& experiment, const run_plan& plan) {
  std::ostringstream text;
  sim::trace trace{&text};
  simulate(experiment, plan, trace);
  return std::move(text).str();
}

/// Returns the line that starts at `offset`, without its indentation.
std::string_view line_at(std::string_view text, std::size_t offset) {
  text.remove_prefix(std::min(text.find_first_not_of(' ', offset), text.size()));
  return text.empty() ? "(the trace ends)" : text.substr(0, text.find('\n'));
}

/// A trace line starts with its time in seconds. Returns `duration::max()` for the end of a trace.
duration time_of_line(std::string_view line) {
  double seconds = 0;
  if (std::from_chars(line.data(), line.data() + line.size(), seconds).ec != std::errc{})
    return duration::max();
  return std::chrono::round<duration>(std::chrono::duration<double>{seconds});
}

} // namespace

bool same_result(const run_result& first, const run_result& second) {
  if (first.hash != second.hash || first.reached != second.reached)
    return false;
  if (!first.violation || !second.violation)
    return !first.violation && !second.violation;
  return first.violation->property == second.violation->property
         && first.violation->at == second.violation->at;
}

violation explain_nondeterminism(const definition& experiment, const run_plan& plan) {
  violation result{
    .property = std::string{nondeterminism},
    .explanation =
      "Two runs with the same seed and faults differed, so failures cannot be shrunk or replayed.\n"
      "The usual causes are rand() or std::random_device (use node::random), the wall clock (use\n"
      "node::now), addresses in messages or as the order of a container, static or shared data,\n"
      "uninitialized fields, and threads."};
  constexpr int attempts = 4;
  const auto first = trace_text(experiment, plan);
  for (int attempt = 0; attempt < attempts; ++attempt) {
    const auto second = trace_text(experiment, plan);
    if (second == first)
      continue;
    const std::string_view common{first.begin(), std::ranges::mismatch(first, second).in1};
    const auto line_end = common.rfind('\n');
    const auto offset = line_end == std::string_view::npos ? 0 : line_end + 1;
    const auto one = line_at(first, offset);
    const auto other = line_at(second, offset);
    result.explanation += fmt::format("\nThe traces first differ in line {}:\n  {}\n  {}",
                                      std::ranges::count(common, '\n') + 1, one, other);
    if (const auto at = std::min(time_of_line(one), time_of_line(other)); at != duration::max())
      result.at = at;
    return result;
  }
  result.explanation +=
    fmt::format("\nThe traces of {} more runs were equal. Look for data that is "
                "set only once, and for checkers that share data.",
                attempts + 1);
  return result;
}

} // namespace troupe::lab::detail
