#pragma once

#include "messages/member_status.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>

namespace troupe::peer {

using status_query = std::variant<status_request_v1, status_details_v1>;
using status_reply = std::variant<status_report_v1, status_details_v1>;

/// Carries status requests and reports between the console and the peer connections, which live in
/// different actor systems. Thread-safe. Callbacks run under a lock and must not block.
class status_exchange {
public:
  using source = std::function<std::optional<status_reply>(const status_query&)>;
  using report_sink = std::function<void(const status_reply&)>;
  using request_sink = std::function<void(const status_query&)>;

  /// Sets where this member's figures come from and where the peers' reports go.
  void connect(source own, report_sink reports) {
    const std::scoped_lock lock{mutex_};
    own_ = std::move(own);
    reports_ = std::move(reports);
  }

  /// Sets how requests reach `peer`. An empty `link` removes the peer.
  void set_link(member_id peer, request_sink link) {
    const std::scoped_lock lock{mutex_};
    if (link)
      links_[peer] = std::move(link);
    else
      links_.erase(peer);
  }

  /// Sends `request` to all peers. One that is not connected does not respond.
  void ask(const status_query& request) const {
    const std::scoped_lock lock{mutex_};
    for (const auto& [peer, link] : links_)
      link(request);
  }

  /// Returns this member's response to a peer's request; nothing before `connect`.
  std::optional<status_reply> respond(const status_query& request) const {
    const std::scoped_lock lock{mutex_};
    if (!own_)
      return std::nullopt;
    return own_(request);
  }

  void deliver(const status_reply& report) const {
    const std::scoped_lock lock{mutex_};
    if (reports_)
      reports_(report);
  }

private:
  mutable std::mutex mutex_;
  source own_;
  report_sink reports_;
  std::map<member_id, request_sink> links_;
};

} // namespace troupe::peer
