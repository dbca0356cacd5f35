#include "actors/sim/core/timeline.hpp"

#include "actors/sim/chart/documents.hpp"

#include <cerrno>
#include <fstream>
#include <stdexcept>
#include <system_error>

namespace troupe::sim {

std::optional<timeline_format> timeline_format_of(std::string_view path) {
  if (path.ends_with(".svg"))
    return timeline_format::svg;
  if (path.ends_with(".html"))
    return timeline_format::html;
  return std::nullopt;
}

std::string draw_timeline(const timeline& run, timeline_format format) {
  const chart::sequence rows{run};
  const auto shown = chart::choose_window(rows);
  return format == timeline_format::svg ? chart::make_image(run.title, rows, shown)
                                        : chart::make_page(run.title, rows, shown);
}

void write_timeline(const timeline& run, const std::string& path) {
  const auto format = timeline_format_of(path);
  if (!format)
    throw std::runtime_error{"the name of a timeline must end in .svg or .html: " + path};
  const auto contents = draw_timeline(run, *format);
  std::ofstream file{path, std::ios::binary};
  if (!(file << contents).flush())
    throw std::system_error{errno, std::generic_category(), path + " cannot be written"};
}

} // namespace troupe::sim
