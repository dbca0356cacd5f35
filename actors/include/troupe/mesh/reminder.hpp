#pragma once

#include <caf/meta/type_name.hpp>
#include <chrono>
#include <cstdint>
#include <string>

namespace troupe {

/// To a singleton or an entity: a wake-up is due. One from `ownership::remind` may come again, or
/// after it was canceled, so compare `due` with the stored state. One from `durable::remind`
/// cannot.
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
