#pragma once

#include "actors/relay/cache/cached_ranges.hpp"
#include "actors/relay/cache/cached_responses.hpp"
#include "actors/relay/feed/feed_update.hpp"
#include "actors/relay/feed/prefix_set.hpp"

#include <chrono>

namespace troupe::relays {

/// Answers Range calls from memory, or forwards them. Pure.
///
/// A read is first checked upstream. It then waits until the feed has reached the revision of its
/// check and its keys are loaded, and is executed at exactly that revision. So it gets the response
/// that the cluster would have given in place of the check. Whatever fails, the read is forwarded:
/// errors are always the cluster's.
class cache_core {
public:
  explicit cache_core(const cache_config& config);

  cache_core(const cache_core&) = delete;
  cache_core& operator=(const cache_core&) = delete;

  /// Takes a Range request with its metadata, or its cancellation.
  void on_call(call_event event, time_point now, cache_output& out);

  void on_feed(feed_update update, time_point now, cache_output& out);

  /// These take the result of a call in `cache_calls`. After a failure it is empty.
  void on_check(std::uint64_t id, const etcdserverpb::ResponseHeader& header, time_point now,
                cache_output& out);
  void on_page(std::uint64_t id, etcdserverpb::RangeResponse& page, time_point now,
               cache_output& out);

  void on_tick(time_point now, cache_output& out);

  /// Begins checks and answers some reads. Call it after the delay that it last returned, or else
  /// after the functions above.
  std::optional<std::chrono::milliseconds> advance(time_point now, cache_output& out);

private:
  /// Returns null if the call has to be forwarded.
  cached_read_ptr admit(const call_event& event, time_point now);
  bool may_load(const cached_read& read) const;
  /// Removes and returns a read that can take its next step, or returns null.
  cached_read_ptr take_runnable();
  void run(const cached_read_ptr& read, time_point now, cache_output& out);
  void close(cached_read& read);
  void forward(const cached_read_ptr& read, cache_output& out);
  void forward_all(cache_output& out);
  bool is_from_this_cluster(const etcdserverpb::ResponseHeader& header) const;

  cache_config config_;
  prefix_set prefixes_;
  cached_ranges ranges_;
  cached_responses responses_;
  time_point had_room_at_;
  feed_state state_ = feed_state::interrupted;
  std::uint64_t cluster_ = 0;
  /// Reads are forwarded until the feed has reached this revision, for which one waited in vain.
  std::int64_t overdue_revision_ = 0;

  /// The memory of all reads, also of closed ones in the queues below, which it therefore bounds.
  std::size_t waiting_bytes_ = 0;
  std::map<call_id, cached_read_ptr> open_;
  read_checks checks_;
  /// By the revision of their checks.
  std::multimap<std::int64_t, cached_read_ptr> awaiting_feed_;
  /// By the id of the load.
  std::map<std::uint64_t, std::deque<cached_read_ptr>> awaiting_load_;
  std::deque<cached_read_ptr> awaiting_free_load_;
};

} // namespace troupe::relays
