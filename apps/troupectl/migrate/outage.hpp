#pragma once

#include "apps/troupectl/connection/client.hpp"

#include <chrono>
#include <thread>

namespace troupe::ctl {

/// Repeats the idempotent `calls` for up to 30 s while etcd is unavailable, as during an election.
template <class Function>
auto retry_during_outage(Function calls) {
  using namespace std::chrono_literals;
  const auto deadline = std::chrono::steady_clock::now() + 30s;
  for (;; std::this_thread::sleep_for(100ms)) {
    try {
      return calls();
    } catch (const call_failed& error) {
      // etcd 3.4 reports a timeout of its own with the status Unknown.
      const bool transient = error.status == status_unavailable
                             || error.status == status_deadline_exceeded
                             || error.cause == errc::deadline_exceeded;
      if (!transient || std::chrono::steady_clock::now() >= deadline)
        throw;
    }
  }
}

} // namespace troupe::ctl
