#pragma once

#include "actors/client/recipes/resumable_watch.hpp"
#include "actors/relay/feed/feed_config.hpp"
#include "actors/relay/feed/upstream_monitor.hpp"
#include "storage/mvcc/key_range.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace troupe::relays {

/// Returns the first key of `keys` as requests name it: they cannot have an empty key.
std::string request_key_of(const mvcc::key_range& keys);

/// Watches ranges on one upstream stream until it is destroyed. It delivers nothing
/// from a new stream until the monitor has verified the upstream's history. It asks for progress
/// when it is behind, and starts again after a refusal, a compaction or a stall. Loop only.
class upstream_watch {
public:
  /// If it has neither `through` nor `compact_revision`, only the watch's state has changed.
  struct update {
    event_list events = {};
    /// The position of the range that the events belong to.
    std::size_t range = 0;
    /// All events up to this revision have now been delivered: those of that range, or of all
    /// ranges if the update has no events.
    std::int64_t through = 0;
    /// The events below this revision are lost. The watch continues there.
    std::int64_t compact_revision = 0;
    /// A stream was created, and whether it replaces one that was lost.
    bool created = false;
    bool reconnected = false;
    /// `through` is the progress of an older etcd, which `progress_barrier` cannot always prove.
    bool is_unproven = false;
  };

  /// Whether to ask for responses in fragments. Without them, etcd puts up to 1000 revisions of any
  /// size into one message when a watch is behind. With them, it takes time quadratic in the number
  /// of events: minutes for a transaction that deletes 100,000 keys. So the watch opens a new
  /// stream when the size of the events, or a long stall, calls for the other choice. With several
  /// ranges, only a stall does.
  enum class fragments : bool { off, on };

  /// `ranges` is not empty. `on_update` may destroy the watch.
  upstream_watch(clients::connection& upstream, upstream_monitor& monitor,
                 std::vector<upstream_range> ranges, fragments initially,
                 std::function<void(update&&)> on_update);

  upstream_watch(const upstream_watch&) = delete;
  upstream_watch& operator=(const upstream_watch&) = delete;

  /// Pauses or resumes the watch, and works towards `wanted_revision`, which the upstream has
  /// reached. Call it after each update and each read of the monitor, and periodically.
  void steer(bool paused, std::int64_t wanted_revision, time_point now);

  /// Returns why the watch does not work, or an empty string. A short interruption does not count.
  std::string problem(time_point now) const;

  /// Returns whether the watch has a verified stream.
  bool is_working() const {
    return problem_.empty();
  }

  /// Returns whether the upstream's progress responses may overtake events, or do not come at all,
  /// as from etcd's gRPC proxy.
  bool lacks_progress(time_point now) const;

private:
  void advance_all(std::int64_t through);
  void open();
  void close(std::string reason, std::chrono::nanoseconds delay);
  void choose_fragments(const event_list& events);
  void mark_down(std::string reason);
  void on_created(const clients::wire::response_header& header);
  void on_response(clients::wire::watch_response& response);
  void on_end(const clients::call_status& status, const clients::wire::watch_response& canceled);
  void notify(update news) const;

  clients::connection& upstream_;
  upstream_monitor& monitor_;
  std::vector<upstream_range> ranges_;
  std::function<void(update&&)> on_update_;
  /// The revision that all ranges have reached.
  std::int64_t through_ = 0;
  fragments fragments_;
  /// Null until `reopen_at_`.
  std::unique_ptr<clients::resumable_watch> watch_;
  time_point reopen_at_;
  /// The monitor's read that verifies the current stream; empty until that is created.
  std::optional<std::uint64_t> verification_;
  /// The member that created the current stream.
  std::uint64_t member_ = 0;
  bool was_created_ = false;
  /// Empty while the watch works.
  std::string problem_ = not_connected;
  time_point report_problem_at_ = time_point::min();
  /// Since when the watch should have advanced and has not.
  std::optional<time_point> stalled_since_;
  /// The same, but a new stream does not reset it.
  std::optional<time_point> silent_since_;
  std::chrono::nanoseconds stall_timeout_;
  time_point next_progress_request_ = time_point::min();
  /// The revision that was wanted at the last progress request.
  std::int64_t progress_target_ = 0;
};

} // namespace troupe::relays
