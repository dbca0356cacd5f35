#include "apps/troupe/flags/default_values.hpp"

#include <chrono>
#include <string_view>

namespace troupe::options {

settings with_defaults(settings given) {
  constexpr std::chrono::nanoseconds zero{0};
  const auto unset_if = [&](std::string_view name, bool condition) {
    if (condition)
      given.unset(*find_flag(name));
  };
  for (const auto* name :
       {"auth-token", "auto-compaction-mode", "auto-compaction-retention", "initial-cluster-state",
        "log-level", "log-outputs", "log-rotation-config-json", "logger", "metrics"})
    unset_if(name, given.list(name).empty());
  // As in etcd, the default value follows the member's name.
  unset_if("initial-cluster", given.text("initial-cluster") == "default=http://localhost:2380"
                                && given.text("name") != "default");
  for (const auto* name : {"auth-token-ttl", "max-concurrent-streams"})
    unset_if(name, given.count(name) == 0);
  unset_if("warning-unary-request-duration",
           given.duration("warning-unary-request-duration") == zero);
  for (const auto* name : {"corrupt-check-time", "watch-progress-notify-interval"})
    unset_if(name, given.duration(name) <= zero);
  unset_if("auto-compaction-retention",
           parse_duration(given.text("auto-compaction-retention")) == zero);
  unset_if("grpc-keepalive-min-time", given.duration("grpc-keepalive-min-time") < zero);
  // The server pings only if both durations are positive.
  if (given.duration("grpc-keepalive-interval") < zero
      || given.duration("grpc-keepalive-timeout") <= zero) {
    given.set(*find_flag("grpc-keepalive-interval"), "0");
    given.unset(*find_flag("grpc-keepalive-timeout"));
  }
  return given;
}

} // namespace troupe::options
