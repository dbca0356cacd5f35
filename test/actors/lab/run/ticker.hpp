#pragma once

#include "storage/fs/temporary_directory.hpp"

#include <filesystem>
#include <fstream>
#include <functional>
#include <gtest/gtest.h>
#include <sstream>
#include <string>
#include <troupe/lab.hpp>

/// A small protocol for the tests of the runner.
namespace troupe::lab::run_test {

using namespace std::chrono_literals;

using ticker = caf::typed_actor<caf::reacts_to<int>>;

struct ticker_state {
  int last = 0;
  /// A number has arrived that is not the successor of the one before it.
  bool gap = false;
  TROUPE_LAB_FIELDS(ticker_state, last, gap);
};

/// Node n1 sends `number(1)`, `number(2)` and so on to n2, which reports a gap if the switch
/// "strict" is on. Both are reliable, so only the network can cause one.
inline experiment make_tickers(std::function<int(int)> number = std::identity{}) {
  experiment result{"tickers", {.fault_period = 1s, .recovery_period = 200ms}};
  result.add_switch("strict", "Report gaps.");
  const auto behavior = [number](ticker::stateful_pointer<ticker_state> self,
                                 node<ticker> me) -> ticker::behavior_type {
    if (me.id() == 1)
      me.every("tick", 50ms, [=] { me.send(2, number(++self->state.last)); });
    return {[=](int received) {
      if (me.enabled("strict") && received != self->state.last + 1) {
        me.note("expected " + std::to_string(self->state.last + 1));
        self->state.gap = true;
      }
      self->state.last = received;
    }};
  };
  result.add_nodes("n", 2, behavior, {.reliable = true});
  result.always("no gap", [](const world& w) { return w.count(&ticker_state::gap, true) == 0; });
  return result;
}

inline std::string contents_of(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream{path}.rdbuf();
  return text.str();
}

/// Gives each test an empty directory.
class with_files : public ::testing::Test {
protected:
  std::string path(const std::string& name) const {
    return directory_.path() + "/" + name;
  }

private:
  temporary_directory directory_{::testing::TempDir(), "lab_run_"};
};

} // namespace troupe::lab::run_test
