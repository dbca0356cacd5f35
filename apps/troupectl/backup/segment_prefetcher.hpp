#pragma once

#include "apps/troupectl/backup/segment_fetch.hpp"

#include <atomic>
#include <deque>
#include <future>

namespace troupe::ctl {

/// Fetches consecutive segments ahead of their reader, in batches that each have a thread and a
/// connection. Holds up to 2 MiB per connection, or one batch with a larger segment.
class segment_prefetcher {
public:
  struct settings {
    std::string location;
    /// May be empty. Several threads call it.
    std::function<bool()> canceled;
    std::size_t connections = 0;
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  };

  /// Does no I/O yet.
  explicit segment_prefetcher(settings wanted);
  ~segment_prefetcher();

  /// Whether `take` would return the segment `number`.
  bool is_next(std::uint64_t number) const {
    return number == next_ && number <= settings_.last;
  }

  /// Waits for the next segment. Returns nothing if it was not found, for whatever reason; a direct
  /// read tells. @throws target_error, after which the prefetcher finds only some segments.
  std::optional<std::string> take();

private:
  using batch = std::vector<segment_extent>;

  struct running_batch {
    std::uint64_t first = 0;
    std::uint64_t size_bytes = 0;
    std::unique_ptr<backup_target> target;
    /// Its destructor waits for the thread, so it must be the last member.
    std::future<segment_bytes_map> result;
  };

  std::unique_ptr<backup_target> idle_target();
  bool plan_next_folder();
  void start_batches();

  const settings settings_;
  std::atomic<bool> stopping_ = false;
  std::uint64_t next_;
  /// The first segment whose folder has not been listed.
  std::uint64_t unplanned_;
  std::deque<batch> planned_;
  std::vector<std::unique_ptr<backup_target>> idle_targets_;
  std::deque<running_batch> running_;
  std::uint64_t running_bytes_ = 0;
  segment_bytes_map fetched_;
};

} // namespace troupe::ctl
