#pragma once

#include "actors/lease/lease_permissions.hpp"
#include "actors/read/hash_queue.hpp"
#include "actors/read/read_scheduler.hpp"
#include "actors/runtime/counters/meter.hpp"
#include "messages/ids.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/service.hpp"
#include "storage/auth/shared_auth_state.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/requests/backup_stream.hpp"
#include "storage/requests/brief_source.hpp"
#include "storage/requests/range_encoder.hpp"
#include "storage/requests/range_stream.hpp"
#include "storage/requests/request_limits.hpp"
#include "storage/storage_error.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::read {

/// What stands in answers beside the data.
struct read_identity {
  cluster_id cluster;
  member_id member;
  /// `Status.version`.
  std::string version;
  /// Size at which NOSPACE is raised; negative: no limit.
  std::int64_t quota_bytes = 0;
};

/// Asks for a backup in etcd's format; see snapshot_converter.hpp.
struct convert_snapshot {
  /// The converter moves the writer out. The sender cancels by dropping its own pointer.
  std::weak_ptr<backup::backup_writer> source;
};

/// Has either the file or a failure.
struct converted_snapshot {
  /// The file has no name any more, so closing it frees its space.
  std::shared_ptr<const etcd::input_file> file = {};
  std::optional<storage::storage_error> failure = {};
  /// The failure is corruption in the member's store.
  bool store_is_damaged = false;
};

/// Answers reads: all of a batch at once from one snapshot, or each in slices. Holds the snapshots
/// of streamed responses between their parts.
class read_core {
public:
  /// A streamed answer comes in parts of about this size.
  static constexpr std::size_t stream_part_bytes = 512 << 10;
  static constexpr std::size_t portion_bytes = 1 << 20;
  /// `answer_from_memory` leaves a larger request or value to a reader.
  static constexpr std::size_t max_cached_read_bytes = 32 << 10;
  /// Streams that may be open; each pins a snapshot. One more is refused.
  static constexpr std::size_t max_streams = 1024;
  /// A stream that has kept compacted history on disk for so long ends with errc::timeout.
  static constexpr std::chrono::minutes max_compaction_delay{5};
  /// Backups that may be under way; each holds back what compactions would remove.
  static constexpr std::size_t max_backups = 16;
  /// A backup whose client takes nothing for so long is given up.
  static constexpr std::chrono::minutes backup_patience{5};

  /// Both outlive it.
  read_core(const mvcc::store& store, const storage::engine& engine, read_identity identity);

  void limit_requests(const request_limits& limits) {
    limits_ = limits;
  }

  /// Checks callers against this state. Without it, auth is off.
  void check_callers(std::shared_ptr<const auth::shared_auth_state> shared) {
    shared_auth_ = std::move(shared);
  }

  /// From now on counts here; a read that takes longer than `slow` is logged and counted as slow.
  void count_in(metrics::meter meter,
                std::chrono::nanoseconds slow = std::chrono::nanoseconds::max()) {
    slow_ = slow;
    meter_ = std::move(meter);
    hashes_.count_in(meter_);
  }

  /// Reads that are longer are not answered from now on, but wait for `take_long`.
  void leave_long_reads(brevity longest) {
    longest_ = longest;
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

  using converter = std::function<void(call_id, convert_snapshot)>;

  /// From now on, hands each backup to `start`, and answers its call after `on_converted`.
  void convert_backups(converter start) {
    convert_ = std::move(start);
  }

  std::vector<rpc_answer> on_converted(call_id call, const converted_snapshot& result,
                                       time_point now);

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
    return hashes_.found_damage() || std::exchange(backup_found_damage_, false);
  }

  /// Ends the backups whose clients do not read and the streams that exceed
  /// `max_compaction_delay`, and frees spare buffers.
  std::vector<rpc_answer> on_tick(time_point now);

private:
  struct open_backup {
    /// Empty during a conversion.
    std::optional<backup_stream> stream;
    time_point last_taken;
    time_point begun;
    std::uint64_t sent_bytes = 0;
    /// Keeps the conversion going. Only the converter uses the writer.
    std::shared_ptr<backup::backup_writer> converting = {};
  };

  using open_backups = std::map<call_id, open_backup>;

  struct open_range {
    read_call request;
    range_stream stream;
    /// The revision that the stream's snapshot keeps readable.
    std::int64_t revision = 0;
    /// The first tick that found that revision compacted.
    std::optional<time_point> compacted_at = {};
  };

  struct range_buffers {
    etcdserverpb::RangeRequest request;
    etcdserverpb::RangeResponse response;
    range_encoder keys;
  };

  static constexpr std::size_t max_spare_buffers = 16;

  /// Appends the response to `answers`, unless the call was left to another reader.
  void add_answer(rpc_answer answer, std::vector<rpc_answer>& answers);
  /// Counts the keys scanned since `scanned_->keys` was `before` as the load of the call.
  void count_scanned(const read_call& call, std::uint64_t before) const;
  /// Appends the next part of a stream, if the stream still exists.
  void continue_stream(call_id call, std::vector<rpc_answer>& answers);

  /// Ends the streams that exceed `max_compaction_delay`, and returns their responses.
  std::vector<rpc_answer> end_overdue_streams(time_point now);

  /// Calls `answer`, and counts the keys that it scans as the load of the call.
  rpc_answer answer_and_count(const read_call& call,
                              const std::shared_ptr<const mvcc::snapshot>& source);
  rpc_answer answer(const read_call& call, const std::shared_ptr<const mvcc::snapshot>& source);
  rpc_answer range(const read_call& call, const mvcc::snapshot& source);
  /// Counts the range in `range_request_` and replies with its result.
  rpc_answer finish_range(call_id call, errc error, time_point start);
  rpc_answer transaction(const read_call& call, const mvcc::snapshot& source);
  void sample_disk_reads(time_point now);
  rpc_answer leave(const read_call& call);
  /// Replies unless there is an error or the response exceeds the limit.
  rpc_answer reply_within_limit(call_id call, errc error,
                                const google::protobuf::MessageLite& response) const;
  template <class Request>
  void note_duration(std::string_view prefix, const Request& request,
                     std::chrono::nanoseconds took) const;
  rpc_answer member_list(const read_call& call);

  // In read_slices.cpp.
  void queue_read(const read_call& call, const clock& time);
  rpc_answer run_read(const read_call& call, const clock& time);
  void queue_part(flow_id flow, call_id call);
  void refuse_dropped(const std::vector<call_id>& calls);
  void end_call(call_id call);
  void suspend_read();

  // In read_list.cpp.
  rpc_answer list(const read_call& call, const mvcc::snapshot& source);
  rpc_answer usage(const read_call& call, const mvcc::snapshot& source);
  rpc_answer decode(const read_call& call);

  // In read_changes.cpp.
  rpc_answer read_changes(const read_call& call);

  // In read_v2.cpp.
  rpc_answer v2_query(const read_call& call);

  // In read_leases.cpp.
  /// The body is a TimeToLive response of the lease manager that lacks the keys.
  rpc_answer attached_keys(const read_call& call, const mvcc::snapshot& source);
  /// The body is a Leases response, which is sent if the caller may read the keys of every lease.
  rpc_answer lease_list(const read_call& call);

  // In read_auth.cpp.
  /// Takes a snapshot, and then the auth state, which is therefore at least as new.
  std::shared_ptr<const mvcc::snapshot> take_snapshot();
  /// Refuses a call for `reason`, and writes the audit record.
  static rpc_answer deny(const read_call& call, errc reason);
  rpc_answer auth_query(const read_call& call, const mvcc::snapshot& source) const;
  template <class Request, class Response>
  rpc_answer auth_query(const read_call& call, const mvcc::snapshot& source) const;

  rpc_answer alarm_list(const read_call& call, const mvcc::snapshot& source);
  rpc_answer downgrade(const read_call& call, const mvcc::snapshot& source);
  rpc_answer status(const read_call& call, const mvcc::snapshot& source);
  rpc_answer open_stream(const read_call& call, std::shared_ptr<const mvcc::snapshot> source);
  rpc_answer next_part(call_id call, range_stream& stream);
  rpc_answer start_backup(const read_call& call, const clock& time);
  std::vector<rpc_answer> go_on(open_backups::iterator backup, bool cancelled, time_point now);
  rpc_answer next_part(call_id call, open_backup& backup);
  rpc_answer refuse_damaged_backup(call_id call, const storage::storage_error& failure);
  void fill(etcdserverpb::ResponseHeader& header) const;

  const mvcc::store& store_;
  const storage::engine& engine_;
  read_identity identity_;
  std::shared_ptr<const auth::shared_auth_state> shared_auth_ =
    std::make_shared<const auth::shared_auth_state>();
  /// As of the last `take_snapshot`.
  auth::auth_state_ptr auth_;
  /// Counts for the running read: the keys that other reads scan while it is suspended do not show.
  std::unique_ptr<mvcc::scan_meter> scanned_ = std::make_unique<mvcc::scan_meter>();
  raft_status raft_;
  log_index applied_;
  std::map<call_id, open_range> streams_;
  open_backups backups_;
  converter convert_;
  bool backup_found_damage_ = false;
  hash_queue hashes_;
  metrics::meter meter_;
  std::chrono::nanoseconds slow_ = std::chrono::nanoseconds::max();
  request_limits limits_;
  brevity longest_;
  std::vector<read_call> long_;
  /// The call that was just looked at is one of them, or waits for a conversion.
  bool left_ = false;

  std::function<std::int64_t()> disk_reads_;
  std::int64_t seen_disk_reads_ = 0;
  std::uint64_t calls_ = 0;
  /// Set while cold gets are left.
  std::optional<time_point> cold_until_;

  // Parsed into and answered from again and again, so that their buffers stay.
  etcdserverpb::RangeRequest range_request_;
  etcdserverpb::RangeResponse range_response_;
  range_encoder range_keys_;
  /// Replace those three while a read is suspended.
  std::vector<range_buffers> spare_buffers_;

  /// Of the unfinished calls that can be cancelled: range streams and Keys.Usage.
  std::map<call_id, flow_id> cancellable_;
  std::vector<rpc_answer> finished_;
  /// Valid only while a queued read runs: whether its client has given up. May be null.
  std::function<bool()> is_expired_;
  /// Null unless reads run in slices. Last, because suspended reads refer to the other members.
  std::unique_ptr<read_scheduler> scheduler_;
};

} // namespace troupe::read
