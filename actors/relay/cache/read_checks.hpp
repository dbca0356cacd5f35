#pragma once

#include "actors/relay/cache/cache_output.hpp"
#include "storage/mvcc/key_range.hpp"

#include <deque>
#include <map>
#include <string>
#include <tuple>

namespace troupe::relays {

/// A Range call that the cache tries to answer.
struct cached_read {
  call_event start;
  etcdserverpb::RangeRequest request;
  mvcc::key_range keys;
  /// It is forwarded if it is still open then.
  time_point forward_at;
  /// False once it is answered, forwarded or canceled. Queues drop it when its turn comes.
  bool is_open = true;
  /// It shares checks only with equal requests.
  bool is_checked_alone = false;
  /// The number of its successful checks, and the response header and time of the last.
  int checks = 0;
  etcdserverpb::ResponseHeader header = {};
  time_point checked_at = {};
};

using cached_read_ptr = std::shared_ptr<cached_read>;

/// Batches the upstream checks of cached reads. A check is a read-only transaction that reads no
/// value. It succeeds if the cluster would serve the reads to their caller, and returns the header
/// that it would give them. A read joins only a check that has not begun and that has its token,
/// revision and consistency. Pure.
class read_checks {
public:
  struct batch {
    std::vector<cached_read_ptr> reads = {};
    /// A revision that the cluster had reached when the check began.
    std::int64_t known_revision = 0;
    int ranges = 0;
  };

  void add(cached_read_ptr read);

  /// Begins the checks that are due.
  void start(std::int64_t known_revision, cache_calls& out);

  batch finish(std::uint64_t id);

private:
  /// Reads that may share a check.
  struct group {
    std::deque<cached_read_ptr> waiting;
    std::size_t running = 0;
    bool is_due = false;
  };

  /// By token, relay path, `require_leader`, `serializable`, revision, and the request if
  /// `is_checked_alone`.
  using group_map =
    std::map<std::tuple<std::string, std::string, bool, bool, std::int64_t, std::string>, group>;

  void schedule(group_map::iterator which);

  group_map groups_;
  std::deque<group_map::iterator> due_;
  std::map<std::uint64_t, std::pair<group_map::iterator, batch>> running_;
  std::uint64_t last_id_ = 0;
};

} // namespace troupe::relays
