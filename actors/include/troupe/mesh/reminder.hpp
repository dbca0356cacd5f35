#pragma once

#include <caf/meta/type_name.hpp>
#include <chrono>
#include <cstdint>
#include <string>

namespace troupe {

/// To a singleton or an entity: a wake-up that it stored with `ownership::remind` is due. It comes
/// at least once, so compare `due` with the stored state before you act.
struct reminder {
  using time = std::chrono::sys_time<std::chrono::milliseconds>;

  std::string name;
  time due;
  /// Counts from 1, and again from 1 when another process takes over the sending. It is not
  /// serialized, so a reminder that you pass on to another process has 1.
  std::uint32_t attempt = 1;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, reminder& x) {
    return f(caf::meta::type_name("reminder"), x.name, x.due);
  }
};

} // namespace troupe
