#include "actors/read/read_core.hpp"

#include "actors/read/queries.hpp"
#include "messages/ensure.hpp"
#include "messages/rpc_table.hpp"
#include "storage/engine/read_error.hpp"

#include <utility>

namespace troupe::read {

namespace {

struct read_expired {};

void add_answer(std::optional<rpc_answer>&& answer, std::vector<rpc_answer>& answers) {
  if (!answer)
    return;
  answer->only_read = answer->ends;
  answers.push_back(std::move(*answer));
}

} // namespace

read_core::read_core(const mvcc::store& store, const storage::engine& engine,
                     read_identity identity)
    : context_{.store = store, .engine = engine, .identity = std::move(identity)}, hashes_(store) {}

void read_core::on(const read_batch& batch, const clock& time, const sender& send) {
  context_.raft = batch.raft;
  context_.applied = batch.applied;
  const auto source = context_.take_snapshot();
  context_.meter->reads.batch_reads.observe(batch.calls.size());
  std::vector<rpc_answer> answers;
  answers.reserve(batch.calls.size());
  std::size_t bytes = 0;
  for (const auto& call : batch.calls) {
    const auto now = time.now();
    sample_disk_reads(now);
    if (call.deadline <= now) {
      answers.push_back(refuse_with(call.call, errc::deadline_exceeded));
      continue;
    }
    const auto path = rule_of(call.method).path;
    if (path == rpc_path::hash) {
      if (!hashes_.add(call))
        answers.push_back(refuse_with(call.call, errc::too_many_requests));
      continue;
    }
    if (leaves_long_reads_ && (path == rpc_path::long_read || path == rpc_path::scan)) {
      long_.push_back(call);
      continue;
    }
    const bool is_backup = call.method == rpc_method::maintenance_snapshot;
    if (scheduler_ && !is_backup) {
      queue_read(call, time);
      continue;
    }
    auto answer = is_backup ? backups_.start(context_, call, time) : answer_or_leave(call, source);
    bytes += answer ? answer->message.size() : 0;
    add_answer(std::move(answer), answers);
    if (bytes >= portion_bytes) {
      send(std::exchange(answers, {}));
      bytes = 0;
    }
  }
  send(std::move(answers));
}

void read_core::sample_disk_reads(time_point now) {
  constexpr std::uint64_t calls_per_sample = 16;
  constexpr std::int64_t min_blocks = 64; // of 512 bytes; a stray read does not count
  if (cold_until_ && now >= *cold_until_)
    cold_until_.reset();
  if (!disk_reads_ || calls_++ % calls_per_sample != 0)
    return;
  if (const auto reads = disk_reads_();
      reads - std::exchange(seen_disk_reads_, reads) >= min_blocks)
    cold_until_ = now + std::chrono::milliseconds{250};
}

std::optional<rpc_answer> read_core::answer_from_memory(const read_call& call,
                                                        const raft_status& raft, time_point now) {
  if (call.method != rpc_method::kv_range || call.body.size() > range_reader::max_cached_read_bytes
      || call.deadline <= now)
    return std::nullopt;
  context_.raft = raft;
  return ranges_.from_memory(context_, call, *context_.take_snapshot());
}

std::vector<rpc_answer> read_core::on(const read_stream_event& event, time_point now) {
  if (backups_.contains(event.call))
    return backups_.on(context_, event, now);
  std::vector<rpc_answer> answers;
  if (event.cancelled) {
    hashes_.forget(event.call);
    end_call(event.call);
  } else if (const auto flow = cancellable_.find(event.call); flow != cancellable_.end()) {
    queue_part(flow->second, event.call);
  } else {
    ranges_.continue_stream(context_, event.call, answers);
  }
  return answers;
}

lease::renewal_check_reply read_core::on(const lease::renewal_check_request& request) const {
  return check_renewals(context_, request);
}

std::vector<rpc_answer> read_core::on_tick(time_point now) {
  spare_buffers_.clear();
  auto ended = ranges_.overdue_streams(context_, now);
  for (const auto& each : ended)
    end_call(each.call);
  backups_.end_stalled(now, ended);
  return ended;
}

std::optional<rpc_answer>
read_core::answer_or_leave(const read_call& call,
                           const std::shared_ptr<const mvcc::snapshot>& source) {
  const auto before = context_.scanned->keys;
  auto result = answer(call, source);
  if (result)
    context_.count_scanned(call, before);
  else
    long_.push_back(call); // the next reader starts over
  return result;
}

std::optional<rpc_answer>
read_core::answer(const read_call& call, const std::shared_ptr<const mvcc::snapshot>& source) try {
  switch (call.method) {
  case rpc_method::kv_range:
    return ranges_.range(context_, call, *source, cold_until_.has_value());
  case rpc_method::kv_range_stream:
    return ranges_.open_stream(context_, call, source);
  case rpc_method::kv_txn:
    return range_reader::transaction(context_, call, *source);
  case rpc_method::keys_list:
    return answer_list(context_, call, *source);
  case rpc_method::keys_usage:
    return answer_usage(context_, call, *source);
  case rpc_method::keys_decode:
    return answer_decode(context_, call);
  case rpc_method::keys_log:
    return answer_log(context_, call);
  case rpc_method::keys_authors:
    return answer_authors(context_, call);
  case rpc_method::keys_find_revision:
    return answer_find_revision(context_, call);
  case rpc_method::keys_list_quotas:
    return answer_list_quotas(context_, call, *source);
  case rpc_method::changes_read:
    return answer_changes(context_, call);
  case rpc_method::cluster_member_list:
    return answer_member_list(context_, call);
  case rpc_method::maintenance_alarm:
    return answer_alarm_list(context_, call, *source);
  case rpc_method::maintenance_status:
    return answer_status(context_, call, *source);
  case rpc_method::maintenance_downgrade:
    return answer_downgrade(context_, call, *source);
  case rpc_method::lease_time_to_live:
    return answer_attached_keys(context_, call, *source);
  case rpc_method::lease_leases:
    return answer_lease_list(context_, call);
  case rpc_method::auth_auth_status:
  case rpc_method::auth_user_get:
  case rpc_method::auth_user_list:
  case rpc_method::auth_role_get:
  case rpc_method::auth_role_list:
    return answer_auth_query(context_, call, *source);
  case rpc_method::v2_read:
    return answer_v2_read(context_, call);
  default:
    fail_invariant("only reads reach a reader", std::source_location::current());
  }
} catch (const storage::read_error&) {
  ranges_.close_stream(call.call);
  return refuse_unreadable(call);
}

std::vector<rpc_answer> read_core::hash_on(time_point now) {
  return hashes_.step(now, [this](etcdserverpb::ResponseHeader& header) { context_.fill(header); });
}

void read_core::check() {
  // No client made this call, so its response is dropped.
  hashes_.add(
    {.call = hash_queue::own_check, .method = rpc_method::maintenance_hash_kv, .body = {}});
}

void read_core::run_in_slices(const slice_limits& limits) {
  scheduler_ = std::make_unique<read_scheduler>(*context_.scanned, limits);
  context_.scanned->pause = [this] { suspend_read(); };
}

void read_core::queue_read(const read_call& call, const clock& time) {
  auto flow = flow_of(call.call, call.metadata.get(), call.sender);
  const auto& rule = rule_of(call.method);
  const bool is_scan = rule.path == rpc_path::scan;
  if (is_scan) // selects a queue of its own
    flow.connection = ~flow.connection;
  if (rule.duration == rpc_duration::cancellable)
    cancellable_[call.call] = flow;
  auto read = [this, call, &time] { add_answer(run_read(call, time), finished_); };
  refuse_dropped(scheduler_->add(flow, call.call, call.body.size(), std::move(read), !is_scan));
}

std::optional<rpc_answer> read_core::run_read(const read_call& call, const clock& time) try {
  if (call.deadline <= time.now())
    return refuse_with(call.call, errc::deadline_exceeded);
  is_expired_ = [&] { return call.has_client_deadline && call.deadline <= time.now(); };
  auto answer = answer_or_leave(call, context_.take_snapshot());
  if (!answer)
    cancellable_.erase(call.call);
  return answer;
} catch (const read_expired&) {
  context_.count_scanned(call, 0);
  return refuse_with(call.call, errc::deadline_exceeded);
}

void read_core::queue_part(flow_id flow, call_id call) {
  refuse_dropped(scheduler_->add(flow, call, 0, [this, call] {
    is_expired_ = nullptr;
    ranges_.continue_stream(context_, call, finished_);
  }));
}

void read_core::refuse_dropped(const std::vector<call_id>& calls) {
  for (const auto& dropped : calls) {
    end_call(dropped);
    finished_.push_back(refuse_with(dropped, errc::too_many_requests));
  }
}

void read_core::end_call(call_id call) {
  if (const auto flow = cancellable_.extract(call))
    scheduler_->cancel(flow.mapped(), call);
  ranges_.close_stream(call);
}

std::vector<rpc_answer> read_core::run_slice() {
  scheduler_->run_slice();
  for (const auto& answer : finished_)
    if (answer.ends)
      end_call(answer.call);
  return std::exchange(finished_, {});
}

// The read's stack refers to members that the next read uses too, so their contents are set aside.
void read_core::suspend_read() {
  range_reader::buffers aside;
  if (!spare_buffers_.empty()) {
    aside = std::move(spare_buffers_.back());
    spare_buffers_.pop_back();
  }
  auto auth = context_.auth_state;
  auto is_expired = is_expired_;
  ranges_.swap_buffers(aside);
  scheduler_->suspend();
  is_expired_ = std::move(is_expired);
  if (is_expired_ && is_expired_())
    throw read_expired{};
  ranges_.swap_buffers(aside);
  context_.auth_state = std::move(auth);
  if (spare_buffers_.size() < max_spare_buffers)
    spare_buffers_.push_back(std::move(aside));
}

} // namespace troupe::read
