#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <utility>

namespace troupe::watch {

/// The streams that have recently requested progress. Each new revision is reported to them
/// unasked, in rounds that are paced by their number.
///
/// A read through kube-apiserver waits until its watch has reported the revision. The first request
/// is sent at once, but each further one 100 ms after the last, so `window` must exceed that.
template <class Listener>
class progress_followers {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// How long after its last request a stream gets reports.
  static constexpr std::chrono::milliseconds window{250};

  /// Adds or renews a follower whose request was answered with `answered`.
  void add(std::uint64_t id, Listener listener, std::int64_t answered, time_point now) {
    if (now >= next_expiry_)
      expire(now);
    if (followers_.empty())
      reported_ = answered;
    followers_.insert_or_assign(id, follower{std::move(listener), now + window});
  }

  /// Whether there is news for a follower, and no round is scheduled yet.
  bool needs_round(std::int64_t published) const {
    return !followers_.empty() && !is_scheduled_ && published > reported_;
  }

  /// Returns how long the caller must wait before the round. `report` must follow.
  std::chrono::nanoseconds schedule_round(time_point now) {
    is_scheduled_ = true;
    return std::max(next_round_, now) - now;
  }

  /// Calls `send` with each follower whose window is still open.
  template <class Send>
  void report(std::int64_t sent, time_point now, const Send& send) {
    using namespace std::chrono_literals;
    expire(now);
    for (const auto& [id, each] : followers_)
      send(each.listener);
    is_scheduled_ = false;
    reported_ = sent;
    // A report costs about 20 µs, so rounds take at most a tenth of a core.
    next_round_ =
      now + std::clamp<std::chrono::microseconds>(std::ssize(followers_) * 200us, 1ms, window / 2);
  }

private:
  struct follower {
    Listener listener;
    time_point until;
  };

  void expire(time_point now) {
    std::erase_if(followers_, [&](const auto& each) { return each.second.until <= now; });
    next_expiry_ = now + window;
  }

  /// Holds at most the streams that asked within two windows.
  std::map<std::uint64_t, follower> followers_;
  std::int64_t reported_ = 0;
  bool is_scheduled_ = false;
  time_point next_round_;
  time_point next_expiry_;
};

} // namespace troupe::watch
