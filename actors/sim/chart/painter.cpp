#include "actors/sim/chart/painter.hpp"

#include "actors/sim/chart/captions.hpp"
#include "actors/sim/chart/text.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <set>
#include <utility>

namespace troupe::sim::chart {

namespace {

constexpr int right_margin = 12;
constexpr int line_height = 14;
constexpr int label_columns = 84;
constexpr int badge_columns = 64;
constexpr int text_size = 11;

/// A message that took longer says when it was sent.
constexpr std::chrono::milliseconds usual_latency{20};

// Monospace fonts are at most 0.61 times as wide as their size.
int pixels_of(std::string_view text) {
  return columns_of(text) * text_size * 61 / 100 + 1;
}

int columns_in(int pixels, int font_size = text_size) {
  return pixels * 100 / (font_size * 61);
}

/// Dashes repeat every 4 pixels, and must line up from one strip to the next.
int rounded_height(int height) {
  return (height + 3) / 4 * 4;
}

std::string text_at(int x, int y, std::string_view style, std::string_view text) {
  return fmt::format("<text class='{}' x='{}' y='{}'>{}</text>", style, x, y, escape_markup(text));
}

std::string rectangle(std::string_view style, int x, int y, int width, int height, int radius = 0) {
  return fmt::format("<rect class='{}' x='{}' y='{}' width='{}' height='{}' rx='{}'/>", style, x, y,
                     width, height, radius);
}

std::string vertical(std::string_view style, int x, int height) {
  return fmt::format("<path class='{}' d='M{} 0v{}'/>", style, x, height);
}

std::string arrow(bool lost, std::string_view path) {
  return fmt::format(
    "<path class='{0}' d='{1}' marker-start='url(#sender)' marker-end='url(#{0})'/>",
    lost ? "lost" : "arrow", path);
}

std::string clock_face(int x, int y) {
  return fmt::format("<circle class='clock' cx='{0}' cy='{1}' r='5'/>"
                     "<path class='clock' d='M{0} {1}v-3v3h3'/>",
                     x, y);
}

std::string with_tooltip(const std::string& svg, std::string_view tooltip) {
  return fmt::format("<g><title>{}</title>{}</g>", escape_markup(tooltip), svg);
}

/// Puts `part` below the contents of `whole`.
void append(strip& whole, const strip& part) {
  whole.svg += fmt::format("<g transform='translate(0 {})'>{}</g>", whole.height, part.svg);
  whole.height += part.height;
}

/// Puts `part` beside the contents of `whole`.
void overlay(strip& whole, const strip& part) {
  whole.svg += part.svg;
  whole.height = std::max(whole.height, part.height);
}

int radius_of(std::string_view style) {
  return style == "state" ? 8 : 0;
}

std::string with_reason(const std::string& what, const std::string& reason) {
  return reason.empty() || reason == what ? what : what + ": " + reason;
}

} // namespace

painter::painter(const sequence& run)
    : run_{run}, lane_width_{std::max(840 / static_cast<int>(run.nodes()), 116) / 2 * 2} {}

int painter::width() const {
  return left + lane_width_ * static_cast<int>(run_.nodes()) + right_margin;
}

int painter::x_of(node_number node) const {
  return node == 0 ? left : left + lane_width_ * static_cast<int>(node) - lane_width_ / 2;
}

int painter::keep_inside(int x, int length) const {
  return std::max(std::min(x, width() - right_margin - length / 2), left + length / 2);
}

std::string_view painter::definitions() {
  return "<defs><marker id='arrow' markerUnits='userSpaceOnUse' markerWidth='9' markerHeight='8' "
         "refX='8' refY='4' orient='auto'><path class='arrowhead' d='M0 .5L9 4L0 7.5z'/></marker>"
         "<marker id='lost' markerUnits='userSpaceOnUse' markerWidth='10' markerHeight='10' "
         "refX='5' refY='5'><path class='cross' d='M1 1l8 8M9 1l-8 8'/></marker>"
         "<marker id='sender' markerUnits='userSpaceOnUse' markerWidth='5' markerHeight='5' "
         "refX='2.5' refY='2.5'><circle class='arrowhead' cx='2.5' cy='2.5' "
         "r='2.2'/></marker></defs>";
}

strip painter::draw_row(std::size_t index) const {
  const auto& shown = run_.rows[index];
  const auto& event = *shown.event;
  switch (event.kind) {
  case event_type::delivered:
  case event_type::lost:
    return draw_message(shown);
  case event_type::fault:
    return shown.ends ? draw_banner("recovery", "FAULT ENDS", event.text, {})
                      : draw_banner("fault", "FAULT", event.text, describe_cut(run_, event));
  case event_type::healed:
    return draw_banner("recovery", "FAULT PERIOD ENDS", {}, {});
  case event_type::state:
    return draw_badge(
      event.from, "state",
      fmt::format("{}", fmt::join(changed_fields(shown.previous_state, event.text), ", ")),
      event.text);
  case event_type::crashed:
    return draw_badge(event.from, "crash", "CRASHES", event.text);
  case event_type::restarted:
    return draw_badge(event.from, "recovery", "RESTARTS", event.text);
  case event_type::paused:
    return draw_badge(event.from, "crash", "PAUSES", event.text);
  case event_type::resumed:
    return draw_badge(event.from, "recovery", "RESUMES", event.text);
  case event_type::timer:
    return draw_timer(event);
  case event_type::note:
    return draw_badge(event.from, "note", event.text);
  case event_type::operation:
    return draw_badge(event.from, "operation",
                      shown.ends ? event.text
                                 : "calls " + event.text.substr(0, event.text.find(" -> ")));
  case event_type::violation:
    return draw_violation(index);
  }
  return {};
}

strip painter::draw_message(const row& message) const {
  const auto& event = *message.event;
  const bool lost = message.is(event_type::lost);
  std::string remark = lost ? " " + with_reason("lost", event.detail) : "";
  const auto& lanes = run_.scenes[message.scene].lanes;
  if (!lost && lanes[event.to].status == node_status::paused)
    remark += " (queued)";
  const bool sender_stopped = lanes[event.from].status != node_status::running;
  if (event.at - event.sent > (sender_stopped ? sim_time{0} : usual_latency))
    remark += fmt::format(" (sent {} earlier)", format_span(event.at - event.sent));
  const auto short_remark = shorten(remark, label_columns / 2);
  const auto label = shorten(event.text, label_columns - columns_of(short_remark));
  const int length = pixels_of(label + short_remark);
  const int from = x_of(event.from);
  const int direction = event.to < event.from ? -1 : 1;
  const int to = x_of(event.to) - direction * (lost ? 16 : 1);
  const bool loops = event.from == event.to;
  // The cross of a lost message must stay clear of the label.
  const bool tall = loops || (lost && length + 20 > std::abs(to - from));
  auto svg = arrow(lost, loops ? fmt::format("M{} 16h24v5h-23", from)
                               : fmt::format("M{} {}H{}", from, tall ? 19 : 16, to));
  // A label starts at its sender if the arrow has room for it.
  const int offset = std::min(std::abs(to - from), length + 20) / 2;
  svg += fmt::format("<text class='label' x='{}' y='11'>{}",
                     keep_inside(loops ? from : from + direction * offset, length),
                     escape_markup(label));
  if (!remark.empty())
    svg += fmt::format("<tspan class='{}'>{}</tspan>", lost ? "cause" : "faint",
                       escape_markup(short_remark));
  svg += "</text>";
  const bool whole = label == event.text && short_remark == remark;
  return {tall ? 24 : 20, whole ? svg : with_tooltip(svg, event.text + remark)};
}

strip painter::draw_timer(const trace_event& timer) const {
  const int x = x_of(timer.from);
  const bool on_right = x < width() * 2 / 3;
  const auto label = shorten(timer.text, badge_columns / 2);
  const int offset = 10 + pixels_of(label) / 2;
  const auto svg =
    clock_face(x, 9) + text_at(on_right ? x + offset : x - offset, 13, "label faint", label);
  return {16, label == timer.text ? svg : with_tooltip(svg, timer.text)};
}

strip painter::draw_badge(node_number node, std::string_view style, std::string_view text,
                          std::string_view tooltip) const {
  // A badge that is centered on its lane leaves no doubt about its node. Only a narrow lane at the
  // edge pushes it aside.
  const int lane = node == 0 ? (left + width()) / 2 : x_of(node);
  const int room = 2 * std::min(lane - left, width() - right_margin - lane) - 14;
  const auto lines = wrap(text, std::clamp(columns_in(room), badge_columns / 2, badge_columns), 4);
  int length = 0;
  for (const auto& line : lines)
    length = std::max(length, pixels_of(line));
  const int x = keep_inside(lane, length + 14);
  std::string svg;
  int y = 14;
  for (const auto& line : lines) {
    svg += text_at(x, y, fmt::format("middle on-{}", style), line);
    y += line_height;
  }
  const int height = std::max(y - 12, 16);
  svg = rectangle(style, x - length / 2 - 7, 2, length + 14, height, radius_of(style)) + svg;
  if (tooltip.empty() && (lines.size() != 1 || lines.front() != text))
    tooltip = text;
  return {rounded_height(height + 3), tooltip.empty() ? svg : with_tooltip(svg, tooltip)};
}

strip painter::draw_banner(std::string_view style, std::string_view heading, std::string_view text,
                           std::string_view detail) const {
  const int length = width() - left - right_margin;
  const int indent = left + 16 + pixels_of(heading);
  const int columns = columns_in(left + length - indent - 8);
  auto svg = text_at(left + 8, 18, fmt::format("bold on-{}", style), heading);
  int y = 18;
  for (const auto& line : wrap(text, columns, 3))
    svg += text_at(indent, std::exchange(y, y + line_height), "bold", line);
  for (const auto& line : wrap(detail, columns, 14))
    svg += text_at(indent, std::exchange(y, y + line_height), "plain", line);
  const int height = std::max(y - 12, 20);
  svg = rectangle(style, left, 4, length, height) + svg;
  return {rounded_height(height + 8),
          with_tooltip(svg, fmt::format("{}{}{}", text, detail.empty() ? "" : "\n", detail))};
}

strip painter::draw_ongoing(const trace_event& fault) const {
  return draw_banner("fault", "FAULT SINCE " + format_time(fault.sent), fault.text,
                     describe_cut(run_, fault));
}

strip painter::draw_box(node_number node, std::string_view style,
                        const std::vector<std::string>& fields, std::size_t max_lines) const {
  if (fields.empty())
    return {};
  const int columns = columns_in(lane_width_ - 16);
  std::vector<std::string> lines;
  for (const auto& field : fields) {
    for (auto& line : wrap(field, columns, 5))
      lines.push_back(std::move(line));
  }
  if (lines.size() > max_lines) {
    lines.resize(max_lines);
    lines.back() = "…";
  }
  int length = 0;
  for (const auto& line : lines)
    length = std::max(length, pixels_of(line));
  const int x = x_of(node) - length / 2;
  const int height = line_height * static_cast<int>(lines.size()) + 6;
  auto svg = rectangle(style, x - 6, 2, length + 12, height, radius_of(style));
  int y = 16;
  for (const auto& line : lines)
    svg += text_at(x, std::exchange(y, y + line_height), fmt::format("on-{}", style), line);
  return {rounded_height(height + 6),
          with_tooltip(svg, fmt::format("{}", fmt::join(fields, "\n")))};
}

strip painter::draw_names(bool faint) const {
  strip result{28, {}};
  for (node_number node = 1; node <= run_.nodes(); ++node) {
    const auto name = shorten(run_.names[node], columns_in(lane_width_ - 16, 12));
    result.svg +=
      with_tooltip(rectangle(faint ? "reminder" : "lane", x_of(node) - lane_width_ / 2 + 4, 4,
                             lane_width_ - 8, 22, 3)
                     + text_at(x_of(node), 19, faint ? "name faint" : "name", name),
                   run_.names[node]);
  }
  return result;
}

strip painter::draw_states(std::size_t end) const {
  const auto states = run_.states_before(end);
  strip result;
  for (node_number node = 1; node <= run_.nodes(); ++node) {
    const auto status = run_.scene_before(end).lanes[node].status;
    auto fields = changed_fields({}, states[node]);
    if (status != node_status::running)
      fields.insert(fields.begin(), status == node_status::down ? "DOWN" : "PAUSED");
    overlay(result, draw_box(node, status == node_status::down ? "crash" : "state", fields, 12));
  }
  return result;
}

strip painter::draw_violation(std::size_t index) const {
  const auto& event = *run_.rows[index].event;
  auto result = draw_banner("violation", "VIOLATED", event.text, event.detail);
  auto names = draw_names();
  if (event.from != 0) {
    const int x = x_of(event.from);
    result.svg += fmt::format("<path class='pointer' d='M{} 5l7-9l7 9z'/>", x - 7);
    names.svg += rectangle("culprit", x - lane_width_ / 2 + 4, 4, lane_width_ - 8, 22, 3);
  }
  append(result, names);
  append(result, draw_states(index));
  return result;
}

strip painter::draw_fold(row_range rows) const {
  // Each node's state before its first change in the fold, and after its last one.
  std::map<node_number, std::pair<std::string_view, std::string_view>> changes;
  std::set<std::string_view> names;
  for (auto i = rows.begin; i < rows.end; ++i) {
    const auto& each = run_.rows[i];
    if (each.event->background)
      continue;
    if (each.is(event_type::state))
      changes.try_emplace(each.event->from, each.previous_state, "").first->second.second =
        each.event->text;
    else if (each.is_message())
      names.insert(message_name(each.event->text));
  }
  const auto text = fmt::format("{}{}{}", describe_fold(run_, rows), names.empty() ? "" : ": ",
                                fmt::join(names, ", "));
  const int length = width() - left - right_margin;
  const auto label = shorten(text, columns_in(length - 16));
  strip result{20, rectangle("fold", left, 3, length, 15)
                     + text_at(left + length / 2, 14, "middle on-fold", label)};
  if (label != text)
    result.svg = with_tooltip(result.svg, text);
  strip states;
  for (const auto& [node, change] : changes)
    overlay(states, draw_box(node, "state", changed_fields(change.first, change.second), 5));
  if (states.height > 0)
    append(result, states);
  return result;
}

std::string painter::draw_scene(const scene& shown, int height) const {
  std::string svg;
  if (!shown.faults.empty())
    svg += vertical("ongoing", left - 6, height);
  for (const auto* fault : shown.faults) {
    const auto side = cut_off_nodes(*fault);
    for (const auto node : side) {
      const int x = x_of(node) - lane_width_ / 2;
      svg += rectangle("cut-off", x, 0, lane_width_, height);
      if (node > 1 && !side.contains(node - 1))
        svg += vertical("wall", x, height);
      if (node < run_.nodes() && !side.contains(node + 1))
        svg += vertical("wall", x + lane_width_, height);
    }
  }
  for (node_number node = 1; node <= run_.nodes(); ++node) {
    const auto& lane = shown.lanes[node];
    if (lane.status == node_status::running)
      svg += vertical(lane.open_operations > 0 ? "busy" : "lifeline", x_of(node), height);
    else
      svg += vertical(lane.status == node_status::down ? "down" : "paused", x_of(node), height);
  }
  return svg;
}

strip painter::draw_paragraph(std::string_view text, std::string_view style, int font_size) const {
  strip result;
  for (const auto& line : wrap(text, columns_in(width() - 2 * right_margin, font_size), 3)) {
    result.height += font_size + 6;
    result.svg += text_at(right_margin, result.height - 4, style, line);
  }
  result.svg = with_tooltip(result.svg, text);
  return result;
}

strip painter::draw_legend(const std::vector<std::size_t>& rows, bool folds) const {
  const auto any = [&](auto matches) {
    return std::ranges::any_of(rows, [&](std::size_t index) { return matches(run_.rows[index]); });
  };
  const auto has = [&](event_type kind) {
    return any([&](const row& each) { return each.is(kind); });
  };
  const auto has_status = [&](node_status status) {
    return any([&](const row& each) {
      return std::ranges::count(run_.scenes[each.scene].lanes, status, &scene::lane::status) > 0;
    });
  };
  const auto has_fault = [&](bool cutting) {
    return any([&](const row& each) {
      return std::ranges::any_of(run_.scenes[each.scene].faults, [&](const trace_event* fault) {
        return !cutting || !fault->cut.empty();
      });
    });
  };
  struct entry {
    bool occurs;
    std::string symbol;
    std::string_view meaning;
  };
  const std::array<entry, 11> entries{{
    {has(event_type::delivered), arrow(false, "M2 8h22"), "message"},
    {has(event_type::lost), arrow(true, "M2 8h18"), "lost message"},
    {has(event_type::timer), clock_face(18, 8), "timer"},
    {has(event_type::state), rectangle("state", 0, 2, 24, 12, 6), "new state"},
    {has(event_type::note), rectangle("note", 0, 2, 24, 12), "note"},
    {has(event_type::operation), vertical("busy", 20, 16), "client operation"},
    {has_fault(false), vertical("ongoing", 22, 16), "fault in effect"},
    {has_fault(true), rectangle("cut-off", 0, 0, 24, 16) + vertical("wall", 24, 16), "cut off"},
    {has_status(node_status::down), vertical("down", 18, 16), "node is down"},
    {has_status(node_status::paused), vertical("paused", 18, 16), "node is paused"},
    {folds, rectangle("fold", 0, 2, 24, 12), "folded"},
  }};
  strip result;
  int x = right_margin;
  for (const auto& [occurs, symbol, meaning] : entries) {
    if (!occurs)
      continue;
    const int length = 30 + pixels_of(meaning);
    if (result.height == 0 || x + length > width()) {
      x = right_margin;
      result.height += 20;
    }
    result.svg += fmt::format("<g transform='translate({} {})'>{}{}</g>", x, result.height - 18,
                              symbol, text_at(30, 12, "faint", meaning));
    x += length + 16;
  }
  return result;
}

} // namespace troupe::sim::chart
