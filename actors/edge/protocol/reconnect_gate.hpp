#pragma once

#include "actors/admission/fairness/flow_id.hpp"
#include "messages/clock.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <set>
#include <string_view>

namespace troupe {

/// Makes this member the worse choice for gRPC clients that it has just sent away with GOAWAY, and
/// that reconnect at once. Their new connections become ready late, so they use another endpoint if
/// they have one that works, and this one if not. Thread-safe: all edges of a node share it.
class reconnect_gate {
public:
  /// Longer than the 250 ms after which `pick_first` tries its next address.
  static constexpr std::chrono::milliseconds delay{500};
  /// A client sends the calls that waited for a delayed connection within this time after it has
  /// acknowledged the server's SETTINGS. It covers clientv3's backoff of 100 ms.
  static constexpr std::chrono::milliseconds return_time{250};
  /// How long after a refusal new connections are delayed.
  static constexpr std::chrono::seconds window{2};

  /// @param closes_next the next connection of gRPC's C core from that host must fail.
  void on_refusal(std::string_view remote, bool closes_next, time_point now) {
    const std::scoped_lock lock{mutex_};
    if (now >= until_)
      hosts_to_close_.clear();
    until_ = now + window;
    if (closes_next && hosts_to_close_.size() < max_hosts)
      hosts_to_close_.insert(client_at(remote));
  }

  bool delays(time_point now) {
    const std::scoped_lock lock{mutex_};
    return now < until_;
  }

  /// Returns true once for each `closes_next` of the host.
  bool closes(std::string_view remote, time_point now) {
    const std::scoped_lock lock{mutex_};
    return now < until_ && hosts_to_close_.extract(client_at(remote));
  }

private:
  /// Further connections are only delayed.
  static constexpr std::size_t max_hosts = 1024;

  std::mutex mutex_;
  time_point until_ = time_point::min();
  /// One element for each connection to close.
  std::multiset<std::uint64_t> hosts_to_close_;
};

} // namespace troupe
