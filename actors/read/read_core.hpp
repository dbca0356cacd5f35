#pragma once

#include "actors/lease/lease_permissions.hpp"
#include "actors/read/backup_streams.hpp"
#include "actors/read/hash_queue.hpp"
#include "actors/read/range_reader.hpp"
#include "actors/read/read_context.hpp"
#include "actors/read/read_scheduler.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::read {

/// Decides when each read runs, and passes it to the code for its method: all of a batch at once on
/// one snapshot, or each in slices.
class read_core {
public:
  static constexpr std::size_t portion_bytes = 1 << 20;

  /// Both outlive it.
  read_core(const mvcc::store& store, const storage::engine& engine, read_identity identity);

  void limit_requests(const request_limits& limits) {
    context_.limits = limits;
  }

  /// Checks callers against this state. Without it, auth is off.
  void check_callers(std::shared_ptr<const auth::shared_auth_state> shared) {
    context_.shared_auth = std::move(shared);
  }

  /// From now on counts here; a read that takes longer than `slow` is logged and counted as slow.
  void count_in(metrics::meter meter,
                std::chrono::nanoseconds slow = std::chrono::nanoseconds::max()) {
    context_.slow = slow;
    context_.meter = std::move(meter);
    hashes_.count_in(context_.meter);
  }

  /// Reads that are longer are not answered from now on, but wait for `take_long`.
  void leave_long_reads(brevity longest) {
    context_.longest = longest;
    leaves_long_reads_ = true;
  }

  /// For 250 ms after `disk_reads` has grown, gets that miss the engine's caches wait for
  /// `take_long` too. Passing a get on costs more than reading it from the page cache.
  void leave_cold_reads(std::function<std::int64_t()> disk_reads) {
    disk_reads_ = std::move(disk_reads);
  }

  std::vector<read_call> take_long() {
    return std::exchange(long_, {});
  }

  /// From now on `on` queues reads and the parts of streams for `run_slice`. The core must not be
  /// moved afterwards, and the clock given to `on` must stay valid.
  void run_in_slices(const slice_limits& limits);

  bool has_queued_reads() const {
    return scheduler_ && !(scheduler_->empty() && finished_.empty());
  }

  /// Runs the next slice, and returns the responses that are complete. @pre has_queued_reads().
  std::vector<rpc_answer> run_slice();

  /// See `backup_streams::convert_with`.
  void convert_backups(backup_streams::converter start) {
    backups_.convert_with(std::move(start));
  }

  std::vector<rpc_answer> on_converted(call_id call, const converted_snapshot& result,
                                       time_point now) {
    return backups_.on_converted(context_, call, result, now);
  }

  using sender = std::function<void(std::vector<rpc_answer>&&)>;

  /// Sends the answers in portions of about `portion_bytes`, so that many large ones are never held
  /// at once. Calls whose deadline has passed when their turn comes cost nothing.
  void on(const read_batch& batch, const clock& time, const sender& send);

  /// Answers a successful get of one small key as `on` would, if that needs no disk access; it
  /// never blocks. @returns none for every other call, which has then left no trace and is due for
  /// `on`.
  std::optional<rpc_answer> answer_from_memory(const read_call& call, const raft_status& raft,
                                               time_point now);

  /// The next part of a stream, if it still exists.
  std::vector<rpc_answer> on(const read_stream_event& event, time_point now);

  lease::renewal_check_reply on(const lease::renewal_check_request& request) const;

  /// Whether hashes are under way: then `hash_on` is due, after what else has come.
  bool hashing() const {
    return !hashes_.empty();
  }

  std::vector<rpc_answer> hash_on(time_point now);

  /// Hashes the keys for nobody but to compare them with what was written.
  void check();

  /// Whether a hash or a backup found corrupt data; true once per finding.
  bool found_damage() {
    return hashes_.found_damage() || backups_.found_damage();
  }

  /// Ends stalled backups and overdue streams, and frees spare buffers.
  std::vector<rpc_answer> on_tick(time_point now);

private:
  static constexpr std::size_t max_spare_buffers = 16;

  /// Returns none if the call was left to another reader.
  std::optional<rpc_answer> answer_or_leave(const read_call& call,
                                            const std::shared_ptr<const mvcc::snapshot>& source);
  /// Returns none if the call is due for another reader.
  std::optional<rpc_answer> answer(const read_call& call,
                                   const std::shared_ptr<const mvcc::snapshot>& source);
  void sample_disk_reads(time_point now);

  void queue_read(const read_call& call, const clock& time);
  std::optional<rpc_answer> run_read(const read_call& call, const clock& time);
  void queue_part(flow_id flow, call_id call);
  void refuse_dropped(const std::vector<call_id>& calls);
  void end_call(call_id call);
  void suspend_read();

  read_context context_;
  range_reader ranges_;
  backup_streams backups_;
  hash_queue hashes_;

  bool leaves_long_reads_ = false;
  std::vector<read_call> long_;

  std::function<std::int64_t()> disk_reads_;
  std::int64_t seen_disk_reads_ = 0;
  std::uint64_t calls_ = 0;
  /// Set while cold gets are left.
  std::optional<time_point> cold_until_;

  /// Replace the buffers of `ranges_` while a read is suspended.
  std::vector<range_reader::buffers> spare_buffers_;

  /// Of the unfinished calls that are `rpc_duration::cancellable` and run in slices.
  std::map<call_id, flow_id> cancellable_;
  std::vector<rpc_answer> finished_;
  /// Valid only while a queued read runs: whether its client has given up. May be null.
  std::function<bool()> is_expired_;
  /// Null unless reads run in slices. Last, because suspended reads refer to the other members.
  std::unique_ptr<read_scheduler> scheduler_;
};

} // namespace troupe::read
