#pragma once

#include "actors/relay/feed/event_ring.hpp"
#include "actors/relay/feed/feed_config.hpp"
#include "actors/relay/feed/history_read.hpp"
#include "messages/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

namespace troupe::relays {

/// What the host of a `catch_up_pool` has to do.
struct history_output {
  struct new_catch_up {
    std::uint64_t id = 0;
    std::size_t prefix = 0;
    std::int64_t first = 0;
  };

  std::vector<history_answer> answers;
  /// Upstream watches to open.
  std::vector<new_catch_up> started;
  /// Upstream watches to close.
  std::vector<std::uint64_t> stopped;
  /// More reads can be answered: call `advance` again soon.
  bool more = false;
};

/// Serves reads of revisions that are older than the ring, from a limited number of catch-ups. A
/// catch-up is an upstream watch of a whole prefix with a sliding buffer, and serves all readers
/// that it passes. It ends when they are done. If all catch-ups are in use, the read that has
/// waited longest gets the next one, and they take turns. Pure.
class catch_up_pool {
public:
  explicit catch_up_pool(const feed_config& config);

  /// Queues a read, or refuses it if `max_waiting_reads` are queued.
  void add(history_read read, history_output& out);

  /// Records that a reader continues in the ring.
  void forget_reader(std::uint64_t reader);

  /// Takes the next events of a catch-up, which are complete up to `through`.
  void on_events(std::uint64_t id, event_list events, std::int64_t through);

  /// Records the size of an upstream response, or of a live event that a catch-up may replay.
  void note_response_size(std::size_t bytes);

  /// Ends a catch-up, and all reads that begin below `compact_revision`.
  void on_compacted(std::uint64_t id, std::int64_t compact_revision, history_output& out);

  /// Answers reads, and starts and stops catch-ups. Call it after the functions above, and
  /// periodically with `is_tick`.
  void advance(time_point now, bool is_tick, history_output& out);

  /// Returns whether the catch-up's buffer is full.
  bool is_paused(std::uint64_t id) const;

  /// Returns a revision that a read is waiting for the catch-up to reach, or 0.
  std::int64_t wanted_revision(std::uint64_t id) const;

  std::size_t running() const {
    return catch_ups_.size();
  }

  std::size_t waiting() const {
    return waiting_.size();
  }

  std::size_t bytes() const;

private:
  struct position {
    std::int64_t next = 0;
    time_point served;
  };

  struct catch_up {
    std::size_t prefix = 0;
    event_ring buffer;
    /// It is not preempted before it has served the read with this id.
    std::uint64_t started_for = 0;
    time_point started;
    time_point last_used;
    /// Readers that were served and need more.
    std::map<std::uint64_t, position> readers = {};
    /// Since when the buffer is full while a read waits for later events.
    std::optional<time_point> blocked_since = {};
    std::int64_t newest_event = 0;
    /// The newest block alone fills the buffer, and one more response may be added to it.
    bool may_overflow = false;
  };

  /// The prefix, first revision and id of a waiting read.
  using read_key = std::tuple<std::size_t, std::int64_t, std::uint64_t>;

  /// Returns the waiting read with the lowest first revision in [from, to], or null.
  const history_read* first_waiting(std::size_t prefix, std::int64_t from, std::int64_t to) const;
  /// Returns a waiting read that the catch-up has reached or will reach soon, or null.
  const history_read* next_read_of(const catch_up& x) const;
  bool has_catch_up(const history_read& read) const;
  void remove(const history_read& read);
  bool serve(catch_up& x, time_point now, history_output& out);
  void make_room(catch_up& x, time_point now);
  bool free_slot(time_point now, history_output& out);
  void schedule(time_point now, history_output& out);
  void stop(std::uint64_t id, history_output& out);
  /// Returns how many catch-ups may run with responses of the recent size.
  std::size_t slots() const;
  /// Returns the buffer size of one catch-up.
  std::size_t buffer_bytes() const;

  std::size_t max_catch_ups_;
  std::size_t pool_bytes_;
  std::size_t response_bytes_;
  /// The largest recent response. It decays while no catch-up runs.
  std::size_t largest_response_ = 0;
  std::size_t max_waiting_;
  std::map<std::uint64_t, catch_up> catch_ups_;
  std::uint64_t last_id_ = 0;
  /// By id, which is the order of arrival.
  std::map<std::uint64_t, history_read> waiting_;
  std::set<read_key> by_revision_;
  /// A slot is free, and a read may need it.
  bool must_schedule_ = false;
};

} // namespace troupe::relays
