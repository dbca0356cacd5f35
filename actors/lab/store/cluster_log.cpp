#include "actors/lab/store/cluster_log.hpp"

#include <fmt/format.h>

namespace troupe::lab::detail {

void cluster_log::add(sim::trace_event event) {
  trace_.line(event.at, [&] {
    const auto& from = name_of(event.from);
    if (event.kind == sim::trace_event::type::delivered)
      return fmt::format("{} -> {} {}", from, name_of(event.to), event.text);
    if (event.kind == sim::trace_event::type::lost)
      return fmt::format("{} -x {} {} ({})", from, name_of(event.to), event.text, event.detail);
    return fmt::format("{}: {}", from, event.text);
  });
  add_without_line(std::move(event));
}

} // namespace troupe::lab::detail
