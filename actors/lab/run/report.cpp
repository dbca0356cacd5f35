#include "actors/lab/exhaustive/bounds.hpp"
#include "actors/lab/run/printable_text.hpp"
#include "actors/runtime/text/count_text.hpp"

#include <fmt/format.h>
#include <ostream>
#include <troupe/lab/report.hpp>

namespace troupe::lab {

std::string detail::printable_text(std::string_view text) {
  std::string result;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '\n')
      result += "\n  ";
    else if (byte < ' ' || byte == 0x7f)
      result += fmt::format("\\x{:02x}", byte);
    else
      result += c;
  }
  return result;
}

namespace {

using detail::printable_text;

void print_section(std::ostream& out, std::string_view heading,
                   const std::vector<std::string>& lines) {
  if (lines.empty())
    return;
  out << heading << ":\n";
  for (const auto& line : lines)
    out << "  " << printable_text(line) << '\n';
}

void print_passed(std::ostream& out, const report& result) {
  out << fmt::format("PASSED {}: {}, {}, {}, {}", printable_text(result.name),
                     count_text(result.runs, "run"), count_text(result.faults, "fault"),
                     count_text(result.messages, "message"), count_text(result.steps, "step"));
  std::string_view separator = "; with one seed, a script or a time limit, not judged: ";
  for (const auto& name : result.not_judged) {
    out << separator << '"' << printable_text(name) << '"';
    separator = ", ";
  }
  out << '\n';
  for (const auto& [property, runs] : result.reached)
    if (runs != 0)
      out << fmt::format("  reached \"{}\" in {}\n", printable_text(property),
                         count_text(runs, "run"));
}

void print_coverage(std::ostream& out, const report& result, const search_coverage& covered) {
  out << fmt::format("{} {}: {} {}, to depth {}\n", result.passed() ? "PASSED" : "INCOMPLETE",
                     printable_text(result.name), result.passed() ? "all" : "no violation in",
                     count_text(covered.states, "state"), covered.depth);
  if (!result.passed())
    out << "  " << printable_text(covered.incomplete) << '\n';
  for (const auto& [property, states] : result.reached)
    out << fmt::format("  {} \"{}\" in {}\n", states != 0 ? "reached" : "did NOT reach",
                       printable_text(property),
                       states != 0 ? count_text(states, "state") : "any state");
  print_section(out, "Bounds", {detail::print_bounds(covered.bounds)});
  print_section(out, "Not covered", covered.not_covered);
}

void print_failed(std::ostream& out, const report& result, const failure& found) {
  const auto where = found.unreached ? "in " + count_text(result.runs, "run")
                     : !found.steps.empty()
                       ? "after " + count_text(found.steps.size(), "step")
                       : fmt::format("with seed {} at {:.3f} s", found.seed,
                                     std::chrono::duration<double>{found.at}.count());
  out << fmt::format("FAILED {}: \"{}\" {}\n", printable_text(result.name),
                     printable_text(found.property), where);
  if (!found.explanation.empty())
    out << "  " << printable_text(found.explanation) << '\n';
  if (result.coverage)
    print_section(out, "Bounds", {detail::print_bounds(result.coverage->bounds)});
  print_section(out, "Steps", found.steps);
  if (!found.unreached && found.steps.empty()) {
    const auto heading = found.faults.size() < found.original_faults
                           ? fmt::format("Faults (shrunk from {})", found.original_faults)
                           : "Faults";
    print_section(out, heading,
                  found.faults.empty() ? std::vector<std::string>{"none"} : found.faults);
  }
  print_section(out, "Last events", found.events);
  print_section(out, "States", found.states);
  // The replay text is quoted already, and must stay exact.
  out << "Replay:\n  " << found.replay << '\n';
}

} // namespace

std::ostream& operator<<(std::ostream& out, const report& result) {
  if (result.failure)
    print_failed(out, result, *result.failure);
  else if (result.coverage)
    print_coverage(out, result, *result.coverage);
  else
    print_passed(out, result);
  return out;
}

} // namespace troupe::lab
