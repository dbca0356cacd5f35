#include "actors/sim/core/trace.hpp"

#include <fmt/format.h>
#include <utility>

namespace troupe::sim {

void trace::add_line(sim_time now, std::string_view text) {
  auto whole = fmt::format("{:>12.6f} {}\n", std::chrono::duration<double>(now).count(), text);
  ++lines_;
  if (sink_)
    *sink_ << whole;
  last_lines_.push_back(std::move(whole));
  if (last_lines_.size() > kept_lines)
    last_lines_.pop_front();
}

void trace::add_event(trace_event what) {
  last_events_.push_back(std::move(what));
  if (last_events_.size() > kept_events)
    last_events_.pop_front();
}

} // namespace troupe::sim
