#include "actors/lab/core/run_log.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <functional>
#include <iterator>
#include <utility>

namespace troupe::lab::detail {

namespace {

/// Escapes control characters, so that a user's text stays on its line.
std::string single_line(std::string_view text) {
  std::string result;
  for (const char c : text)
    if (const auto byte = static_cast<unsigned char>(c); byte < 0x20 || byte == 0x7f)
      fmt::format_to(std::back_inserter(result), "\\x{:02x}", byte);
    else
      result += c;
  return result;
}

std::string line_of(const definition& experiment, const sim::trace_event& event) {
  using kind = sim::trace_event::type;
  const std::string from = event.from != 0 ? experiment.at(event.from).name : "";
  switch (event.kind) {
  case kind::delivered:
    return fmt::format("{} -> {} {}", from, experiment.at(event.to).name, event.text);
  case kind::lost:
    return fmt::format("{} -x {} {} ({})", from, experiment.at(event.to).name, event.text,
                       event.detail);
  case kind::fault:
    return "fault: " + event.text;
  case kind::healed:
    return event.text;
  case kind::state:
    return fmt::format("{} state: {}", from, event.text);
  case kind::timer:
    return fmt::format("{} timer: {}", from, event.text);
  case kind::violation:
    return "violated: " + event.text;
  default:
    return fmt::format("{}: {}", from, event.text);
  }
}

} // namespace

void run_log::add(sim::trace_event event) {
  if (!is_traced())
    return;
  trace_.line(now_, [&] { return single_line(line_of(experiment_, event)); });
  const auto to_machine = [this](node_id& id) { id = id != 0 ? experiment_.machine_of(id) : 0; };
  to_machine(event.from);
  to_machine(event.to);
  for (auto& [from, to] : event.cut) {
    to_machine(from);
    to_machine(to);
  }
  trace_.event([&] { return std::move(event); });
}

void run_log::add(event_kind kind, node_id node, std::string text) {
  add({.kind = kind, .sent = now_, .at = now_, .from = node, .text = std::move(text)});
}

void run_log::mark(node_id node, std::string_view fact) {
  if (is_closed_)
    return;
  trace_.mark(static_cast<std::uint64_t>(now_.count()) * 128 + node);
  trace_.mark(std::hash<std::string_view>{}(fact));
}

void run_log::violate(violation found, node_id node) {
  if (is_closed_)
    return;
  add_unfinished_operations();
  mark(node, found.property);
  add({.kind = event_kind::violation,
       .sent = found.at,
       .at = found.at,
       .from = node,
       .text = found.property,
       .detail = found.explanation});
  violation_ = std::move(found);
  close();
}

std::size_t run_log::invoke(node_id client, operation invoked) {
  invoked.client = client;
  invoked.client_name = experiment_.at(client).name;
  invoked.invoked = ++position_;
  mark(client, invoked.text);
  operations_.push_back({std::move(invoked), now_});
  return operations_.size() - 1;
}

void run_log::complete(std::size_t index, std::any output, const std::string& text) {
  auto& entry = operations_.at(index);
  if (entry.ended_at)
    return;
  entry.ended_at = now_;
  entry.recorded.output = std::move(output);
  entry.recorded.completed = ++position_;
  entry.recorded.text += " -> " + text;
  if (std::ranges::count(completed_models_, entry.recorded.model) == 0)
    completed_models_.push_back(entry.recorded.model);
  mark(entry.recorded.client, text);
  add_operation(entry, "");
}

void run_log::cancel(std::size_t index) {
  auto& entry = operations_.at(index);
  if (entry.ended_at)
    return;
  entry.ended_at = now_;
  entry.is_canceled = true;
  add_operation(entry, " (not executed)");
}

void run_log::add_operation(const timed_operation& entry, std::string_view outcome) {
  if (is_traced())
    add({.kind = event_kind::operation,
         .sent = entry.invoked_at,
         .at = entry.ended_at.value_or(now_),
         .from = entry.recorded.client,
         .text = entry.recorded.text + std::string{outcome}});
}

void run_log::add_unfinished_operations() {
  if (std::exchange(has_added_unfinished_, true))
    return;
  for (const auto& entry : operations_)
    if (!entry.ended_at)
      add_operation(entry, " (outcome unknown)");
}

void run_log::check_history() {
  add_unfinished_operations();
  history recorded;
  std::vector<duration> ends;
  for (auto& entry : std::exchange(operations_, {}))
    if (!entry.is_canceled) {
      recorded.push_back(std::move(entry.recorded));
      ends.push_back(entry.ended_at.value_or(now_));
    }
  // A copy, since a checker may change itself.
  for (const auto& each : std::vector{experiment_.history_checks})
    if (auto found = each.check(recorded)) {
      const bool is_known = found->operation < recorded.size();
      return violate(
        {each.name, std::move(found->explanation), is_known ? ends[found->operation] : now_},
        is_known ? recorded[found->operation].client : 0);
    }
}

} // namespace troupe::lab::detail
