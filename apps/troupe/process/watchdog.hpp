#pragma once

#include <functional>
#include <thread>

namespace troupe {

class node;

/// Sends systemd's keep-alive pings from a thread until its destruction. Does nothing unless the
/// unit sets WatchdogSec=.
class watchdog {
public:
  /// Pings for as long as the process runs, for a relay or a gateway.
  watchdog();

  /// Pings while the member responds to the read that /livez makes. An error counts as a response,
  /// and a member that is replacing its state counts as alive: a restart would help neither.
  explicit watchdog(const node& member);

private:
  /// `is_alive` is called about once a second, and must not block.
  explicit watchdog(std::function<bool()> is_alive);

  std::jthread thread_;
};

} // namespace troupe
