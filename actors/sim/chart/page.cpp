#include "actors/sim/chart/assets.hpp"
#include "actors/sim/chart/captions.hpp"
#include "actors/sim/chart/documents.hpp"
#include "actors/sim/chart/painter.hpp"
#include "actors/sim/chart/text.hpp"

#include <array>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <numeric>
#include <utility>

namespace troupe::sim::chart {

namespace {

/// In the order of `event_type`.
constexpr std::array<std::string_view, 13> type_names{
  "delivered", "lost",    "fault", "healed", "state",     "crashed",  "restarted",
  "paused",    "resumed", "timer", "note",   "operation", "violation"};
static_assert(type_names.size() == static_cast<std::size_t>(event_type::violation) + 1);

/// Returns a JSON string that cannot end a script element or open a comment in it.
std::string json_string(std::string_view text) {
  std::string result = "\"";
  for (const char next : printable(text)) {
    // Escaping every "<" would inflate the SVG elements. These two follow it in "</" and "<!".
    if (result.back() == '<' && (next == '/' || next == '!'))
      result += next == '/' ? "\\/" : "\\u0021";
    else if (next == '"' || next == '\\')
      result += {'\\', next};
    else if (next == '\n')
      result += "\\n";
    else
      result += next;
  }
  return result + '"';
}

/// Encodes a run as the type `Run` of page.js. Equal strings are stored once.
class page_data {
public:
  page_data(const sequence& run, const painter& parts) : run_{run}, parts_{parts} {}

  std::string encode(const window& shown) {
    std::vector<std::string> rows;
    rows.reserve(run_.rows.size());
    for (std::size_t i = 0; i < run_.rows.size(); ++i)
      rows.push_back(encode_row(i));
    std::vector<std::string> folds;
    folds.reserve(shown.folds.size());
    for (const auto& fold : shown.folds) {
      const auto drawn = encode_strip(parts_.draw_fold(fold), fold.end - 1);
      folds.push_back(fmt::format("[{},{},{},{}]", drawn, fold.begin, fold.end,
                                  intern(describe_fold(run_, fold))));
    }
    std::vector<std::string> nodes;
    for (node_number node = 1; node <= run_.nodes(); ++node)
      nodes.push_back(fmt::format("[{},{}]", json_string(run_.names[node]),
                                  intern_state(run_.initial_states[node])));
    return fmt::format("{{\"width\":{},\"left\":{},\"laneWidth\":{},\"begin\":{},\"focus\":{},"
                       "\"nodes\":[{}],\n\"folds\":[{}],\n\"rows\":[{}],\n\"strings\":[{}]}}",
                       parts_.width(), painter::left, parts_.lane_width(), shown.rows.begin,
                       shown.focus, fmt::join(nodes, ","), fmt::join(folds, ","),
                       fmt::join(rows, ","), fmt::join(strings_, ",\n"));
  }

private:
  std::size_t intern(std::string_view text) {
    const auto [entry, added] = indexes_.try_emplace(json_string(text), strings_.size());
    if (added)
      strings_.emplace_back(entry->first);
    return entry->second;
  }

  /// Stores one field per line.
  std::size_t intern_state(std::string_view state) {
    return intern(fmt::format("{}", fmt::join(split_fields(state), "\n")));
  }

  std::string encode_strip(const strip& part, std::size_t last_row) {
    const auto scene = run_.rows[last_row].scene;
    const auto [entry, added] = scenes_.try_emplace({scene, part.height});
    if (added)
      entry->second = intern(parts_.draw_scene(run_.scenes[scene], part.height));
    return fmt::format("{},{},{}", part.height, entry->second, intern(part.svg));
  }

  std::string encode_row(std::size_t index) {
    const auto& each = run_.rows[index];
    const auto& event = *each.event;
    auto detail = event.detail;
    if (each.is(event_type::fault))
      detail = each.ends ? "ends" : describe_cut(run_, event);
    else if (each.is(event_type::operation))
      detail = each.ends ? "ends" : "starts";
    const auto drawn = encode_strip(parts_.draw_row(index), index);
    const auto type = intern(type_names.at(static_cast<std::size_t>(event.kind)));
    const auto text = each.is(event_type::state) ? intern_state(event.text) : intern(event.text);
    const auto name = intern(each.is_message() ? message_name(event.text) : "");
    return fmt::format("[{},{},{},{},{},{},{},{},{}]", drawn, type, shown_time(each.at).count(),
                       event.from, event.to, text, intern(detail), name, event.background ? 1 : 0);
  }

  const sequence& run_;
  const painter& parts_;
  std::map<std::string, std::size_t> indexes_;
  /// The keys of `indexes_`, by their values.
  std::vector<std::string_view> strings_;
  /// The drawing of a scene at a height.
  std::map<std::pair<std::size_t, int>, std::size_t> scenes_;
};

} // namespace

std::string make_page(std::string_view title, const sequence& run, const window& shown) {
  const painter parts{run};
  std::vector<std::size_t> all_rows(run.rows.size());
  std::iota(all_rows.begin(), all_rows.end(), 0);
  const auto legend = parts.draw_legend(all_rows, !shown.folds.empty());
  return fmt::format(
    fmt::runtime(assets::page_html.text), fmt::arg("title", escape_markup(title)),
    fmt::arg("chart_css", assets::chart_css.text),
    fmt::arg("chart_css_hash", assets::chart_css.sha256),
    fmt::arg("page_css", assets::page_css.text), fmt::arg("page_css_hash", assets::page_css.sha256),
    fmt::arg("script", assets::page_js.text), fmt::arg("script_hash", assets::page_js.sha256),
    fmt::arg("width", parts.width()), fmt::arg("definitions", painter::definitions()),
    fmt::arg("legend", legend.svg), fmt::arg("legend_height", legend.height),
    fmt::arg("data", page_data{run, parts}.encode(shown)));
}

} // namespace troupe::sim::chart
