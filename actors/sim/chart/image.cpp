#include "actors/sim/chart/assets.hpp"
#include "actors/sim/chart/documents.hpp"
#include "actors/sim/chart/painter.hpp"
#include "actors/sim/chart/text.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <optional>

namespace troupe::sim::chart {

namespace {

/// A time is emphasized if this much has passed since the line above.
constexpr std::chrono::milliseconds noticeable_gap{50};

/// The names of the lanes are repeated after this many lines, so that each screen shows them.
constexpr std::size_t lines_per_screen = 36;

/// Stacks strips from the top down.
class image_body {
public:
  explicit image_body(const painter& parts) : parts_{parts} {}

  void add(const strip& part) {
    whole_.svg += fmt::format("<g transform='translate(0 {})'>{}</g>\n", whole_.height, part.svg);
    whole_.height += part.height;
  }

  void add(const strip& part, const scene& behind, std::optional<sim_time> at = {}) {
    auto svg = parts_.draw_scene(behind, part.height) + part.svg;
    if (at && (!last_time_ || shown_time(*at) != shown_time(*last_time_))) {
      const bool jumps = !last_time_ || *at - *last_time_ >= noticeable_gap;
      svg += fmt::format("<text class='time{}' x='{}' y='15'>{}</text>", jumps ? " jump" : "",
                         painter::left - 12, format_time(*at));
      last_time_ = at;
    }
    add({part.height, svg});
  }

  const strip& whole() const {
    return whole_;
  }

private:
  const painter& parts_;
  strip whole_{8, {}};
  std::optional<sim_time> last_time_;
};

/// Returns the rows of the window that are not background, with a fold as one range of them.
std::vector<row_range> lines_of(const sequence& run, const window& shown) {
  std::vector<row_range> lines;
  auto fold = std::ranges::lower_bound(shown.folds, shown.rows.begin, {}, &row_range::begin);
  for (auto i = shown.rows.begin; i < shown.rows.end; ++i) {
    if (fold != shown.folds.end() && fold->begin == i) {
      lines.push_back(*fold++);
      i = lines.back().end - 1;
    } else if (!run.rows[i].event->background) {
      lines.push_back({i, i + 1});
    }
  }
  return lines;
}

std::string describe_window(const sequence& run, row_range rows) {
  if (run.rows.empty())
    return "The run has no events.";
  auto text =
    rows.end - rows.begin == run.rows.size()
      ? std::string{"The whole run"}
      : fmt::format("From {} to {} of a run of {}", format_time(run.rows[rows.begin].at),
                    format_time(run.rows[rows.end - 1].at), format_time(run.rows.back().at));
  text += ". Time runs down, not to scale.";
  std::size_t background = 0;
  for (auto i = rows.begin; i < rows.end; ++i)
    background += run.rows[i].event->background ? 1 : 0;
  if (background > 0)
    text += fmt::format(" Background events left out: {}.", background);
  return text;
}

} // namespace

std::string make_image(std::string_view title, const sequence& run, const window& shown) {
  const painter parts{run};
  const auto lines = lines_of(run, shown);
  std::vector<std::size_t> single_rows;
  for (const auto& line : lines) {
    if (line.end - line.begin == 1)
      single_rows.push_back(line.begin);
  }

  image_body body{parts};
  body.add(parts.draw_paragraph(title, "title", 15));
  if (!run.rows.empty() && run.rows[shown.focus].is(event_type::violation)) {
    const auto& violation = *run.rows[shown.focus].event;
    body.add(parts.draw_paragraph(
      fmt::format("Violated at {}: {}", format_time(violation.at), violation.text), "verdict", 13));
  }
  body.add(parts.draw_paragraph(describe_window(run, shown.rows), "faint", 11));
  body.add(parts.draw_legend(single_rows, single_rows.size() < lines.size()));
  body.add({4, {}});
  body.add(parts.draw_names());
  const auto& opening = run.scene_before(shown.rows.begin);
  body.add(parts.draw_states(shown.rows.begin), opening);
  for (const auto* fault : opening.faults)
    body.add(parts.draw_ongoing(*fault), opening);
  auto next_reminder = lines_per_screen;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const auto& line = lines[i];
    // The reminder must not separate a state from its cause.
    if (i >= next_reminder && i + 10 < lines.size()
        && run.rows[line.begin].at - run.rows[line.begin - 1].at >= instant) {
      body.add(parts.draw_names(true), run.scene_before(line.begin));
      next_reminder = i + lines_per_screen;
    }
    const bool folded = line.end - line.begin > 1;
    body.add(folded ? parts.draw_fold(line) : parts.draw_row(line.begin),
             run.scene_before(line.end), run.rows[line.begin].at);
  }
  if (!lines.empty() && !run.rows[lines.back().begin].is(event_type::violation)) {
    body.add(parts.draw_names(), run.scene_before(shown.rows.end));
    body.add(parts.draw_states(shown.rows.end));
  }
  return fmt::format(
    "<svg xmlns='http://www.w3.org/2000/svg' class='chart' width='{0}' "
    "height='{1}' viewBox='0 0 {0} {1}'>\n<title>{2}</title>\n<style>\n{3}</style>\n"
    "{4}\n<rect width='{0}' height='{1}' fill='#fff'/>\n{5}</svg>\n",
    parts.width(), body.whole().height + 8, escape_markup(title), assets::chart_css.text,
    painter::definitions(), body.whole().svg);
}

} // namespace troupe::sim::chart
