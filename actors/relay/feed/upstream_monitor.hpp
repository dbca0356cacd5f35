#pragma once

#include "actors/client/transport/call_status.hpp"
#include "actors/relay/feed/upstream_events.hpp"
#include "messages/clock.hpp"
#include "messages/proto/rpc.pb.h"

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

namespace troupe::relays {

/// Tracks the upstream's revision with linearizable reads, and detects when its history is no
/// longer the one that the relay has seen. One read runs at a time, at least once per second, and
/// all callers that need a read share the next one. Reads are numbered from 1. Pure.
class upstream_monitor {
public:
  /// The relay's user must be allowed to read `key`.
  explicit upstream_monitor(std::string key) : key_(std::move(key)) {}

  /// Asks for a read, and returns its number. It begins after this call.
  std::uint64_t request_read();

  /// Asks for a read that also checks the history, because a member has created a watch. The
  /// watch's responses can be trusted once `is_verified` for the returned number.
  std::uint64_t on_watch_created(const etcdserverpb::ResponseHeader& header);

  /// Takes a response of a verified watch.
  void on_watch_response(const etcdserverpb::ResponseHeader& header, const event_list& events);

  /// Returns the request to send now, if there is one. Its result goes to `on_read`.
  /// `acknowledged` is the highest revision that the upstream has named in any other response.
  std::optional<etcdserverpb::RangeRequest> next_read(time_point now,
                                                      std::int64_t acknowledged = 0);

  void on_read(const clients::call_status& status, const etcdserverpb::RangeResponse& response,
               time_point now);

  /// Returns whether that read or a later one has succeeded.
  bool is_verified(std::uint64_t read) const {
    return read <= succeeded_ && mismatch_.empty();
  }

  /// Returns the number of the last read that found a revision of at most `published`, or 0.
  /// `published` must not decrease.
  std::uint64_t last_read_within(std::int64_t published);

  /// Returns the header of the last successful read. Its revision is 0 before the first.
  const etcdserverpb::ResponseHeader& header() const {
    return header_;
  }

  /// Returns the highest revision in the responses to reads and watches.
  std::int64_t newest_revision() const {
    return newest_;
  }

  std::uint64_t newest_term() const {
    return term_;
  }

  /// Returns whether any watch has received a progress response.
  bool has_seen_progress() const {
    return has_seen_progress_;
  }

  /// Returns why the last read failed; empty if it succeeded.
  const std::string& problem() const {
    return problem_;
  }

  /// Returns how the upstream's history differs; empty if it does not. The state is final.
  const std::string& mismatch() const {
    return mismatch_;
  }

private:
  struct running_read {
    /// The highest revision that was known when it began.
    std::int64_t least_revision = 0;
    std::optional<mvcc::key_value> witness = {};
  };

  struct finished_read {
    std::uint64_t number = 0;
    std::int64_t found = 0;
  };

  void check_cluster(const etcdserverpb::ResponseHeader& header);
  void note(const etcdserverpb::ResponseHeader& header);
  void on_failure(const clients::call_status& status, const running_read& read, time_point now);

  std::string key_;
  etcdserverpb::ResponseHeader header_;
  std::int64_t newest_ = 0;
  std::uint64_t term_ = 0;
  bool has_seen_progress_ = false;
  /// The newest put, with a hash in place of its value. A restored cluster that has already passed
  /// the relay's revision again does not have it.
  std::optional<mvcc::key_value> witness_;
  std::optional<running_read> running_;
  std::uint64_t started_ = 0;
  std::uint64_t succeeded_ = 0;
  std::uint64_t requested_ = 0;
  /// Reads check the witness until the one with this number, or a later one, has succeeded.
  std::uint64_t to_verify_ = 0;
  /// Reads whose revision is not published yet. When it is full, the newest entry is replaced.
  std::deque<finished_read> unpublished_;
  std::uint64_t last_within_ = 0;
  time_point next_poll_ = time_point::min();
  std::string problem_;
  std::string mismatch_;
};

} // namespace troupe::relays
