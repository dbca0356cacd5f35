#pragma once

#include "actors/lab/faults/script.hpp"
#include "test/actors/lab/core/probe.hpp"

#include <string>
#include <vector>

namespace troupe::lab::test {

/// Idle nodes n1 to n5 and a reliable `client`, with a fault period of 5 s.
inline experiment idle_nodes() {
  const auto idle = [](probe_pointer /*self*/, probe_node /*me*/) -> probe::behavior_type {
    return {[](const ping& /*x*/) {}, [](const query& x) { return x.number; }};
  };
  experiment result{"test"};
  result.add_nodes("n", 5, idle);
  result.add_nodes("client", 1, idle, {.reliable = true});
  return result;
}

inline std::string script_text(const experiment& e, const std::vector<fault>& faults) {
  std::string text;
  for (const auto& each : faults)
    text += (text.empty() ? "" : "; ") + detail::print_fault(e.definition(), each);
  return text;
}

} // namespace troupe::lab::test
