#include "actors/read/read_core.hpp"

#include "actors/runtime/log/slow_request_log.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/record.pb.h"
#include "messages/version.hpp"
#include "storage/auth/request_access.hpp"
#include "storage/requests/alarms.hpp"
#include "storage/requests/cached_source.hpp"
#include "storage/requests/downgrade.hpp"
#include "storage/requests/kv_apply.hpp"
#include "storage/requests/membership.hpp"
#include "storage/requests/op_counts.hpp"
#include "storage/requests/range_query.hpp"
#include "storage/requests/request_parser.hpp"
#include "storage/requests/txn_measure.hpp"

#include <algorithm>
#include <utility>

namespace troupe::read {

namespace {

void parse(google::protobuf::MessageLite& message, const blob& body) {
  ensure(service::parse_accepted(message, body.view()), "a validated request can be parsed");
}

bool needs_values(const etcdserverpb::RangeRequest& request) {
  return !request.keys_only() || request.sort_target() == etcdserverpb::RangeRequest::VALUE;
}

bool is_hash(rpc_method method) {
  return method == rpc_method::maintenance_hash || method == rpc_method::maintenance_hash_kv;
}

/// As etcd shows it in Status: what is zero is left out, and a blank follows each field.
std::string text_of(const record::AlarmRecord& alarm) {
  std::string text;
  if (alarm.member_id() != 0)
    text += "memberID:" + std::to_string(alarm.member_id()) + " ";
  const auto& name = etcdserverpb::AlarmType_Name(alarm.alarm());
  return text + "alarm:" + (name.empty() ? std::to_string(alarm.alarm()) : name) + " ";
}

/// An answer that is larger is not parsed into again: its memory would stay.
constexpr std::size_t kept_message_bytes = 1 << 20;

/// A response is built up to this size at once. A larger one is measured first, so that one above
/// the limit costs little memory.
constexpr std::size_t unmeasured_bytes = std::size_t{32} << 20;

/// @param unmeasured the size up to which the response is built without measuring it.
/// @param evaluate builds the response within an `answer_room`.
/// @param measure returns a lower bound of its size.
template <class Response, class Evaluate, class Measure>
errc build_within(std::size_t limit, std::size_t unmeasured, Response& response, Evaluate evaluate,
                  Measure measure) {
  answer_room room{std::min(limit, unmeasured)};
  const auto error = evaluate(room);
  if (error != errc::message_too_large || limit <= unmeasured)
    return error;
  response = Response{};
  if (measure() >= limit)
    return error;
  room = answer_room{limit};
  return evaluate(room);
}

rpc_answer reply(call_id call, const google::protobuf::MessageLite& response) {
  return reply_with(call, blob{response.SerializeAsString()});
}

} // namespace

read_core::read_core(const mvcc::store& store, const storage::engine& engine,
                     read_identity identity)
    : store_(store), engine_(engine), identity_(std::move(identity)), hashes_(store) {}

void read_core::on(const read_batch& batch, const clock& time, const sender& send) {
  raft_ = batch.raft;
  applied_ = batch.applied;
  const auto source = take_snapshot();
  meter_->reads.batch_reads.observe(batch.calls.size());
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
    if (is_hash(call.method)) {
      if (!hashes_.add(call))
        answers.push_back(refuse_with(call.call, errc::too_many_requests));
      continue;
    }
    const bool is_backup = call.method == rpc_method::maintenance_snapshot;
    if (scheduler_ && !is_backup) {
      queue_read(call, time);
      continue;
    }
    auto answer = is_backup ? start_backup(call, time) : answer_and_count(call, source);
    bytes += answer.message.size();
    add_answer(std::move(answer), answers);
    if (bytes >= portion_bytes) {
      send(std::exchange(answers, {}));
      bytes = 0;
    }
  }
  send(std::move(answers));
}

void read_core::add_answer(rpc_answer answer, std::vector<rpc_answer>& answers) {
  if (std::exchange(left_, false))
    return;
  answer.only_read = answer.ends;
  answers.push_back(std::move(answer));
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
  if (call.method != rpc_method::kv_range || call.body.size() > max_cached_read_bytes
      || call.deadline <= now)
    return std::nullopt;
  raft_ = raft;
  const auto snapshot = take_snapshot();
  parse(range_request_, call.body);
  // Every failure is left to a reader: it writes the audit record of a denial, and reports
  // corruption.
  if (auth::check_request(*auth_, caller_of(call.sender), range_request_) != errc::none)
    return std::nullopt;
  range_response_.Clear();
  const auto start = meter_.now();
  const auto before = scanned_->keys;
  const cached_source source{*snapshot, max_cached_read_bytes};
  answer_room room{limits_.response_bytes};
  try {
    if (evaluate(source, range_request_, range_response_, room) != errc::none || source.missed())
      return std::nullopt;
  } catch (const storage::storage_error&) {
    return std::nullopt;
  }
  meter_->reads.batch_reads.observe(1);
  count_scanned(call, before);
  auto answer = finish_range(call.call, errc::none, start);
  answer.only_read = true;
  return answer;
}

std::vector<rpc_answer> read_core::on(const read_stream_event& event, time_point now) {
  if (auto backup = backups_.find(event.call); backup != backups_.end())
    return go_on(backup, event.cancelled, now);
  std::vector<rpc_answer> answers;
  if (event.cancelled) {
    hashes_.forget(event.call);
    end_call(event.call);
  } else if (const auto flow = cancellable_.find(event.call); flow != cancellable_.end()) {
    queue_part(flow->second, event.call);
  } else {
    continue_stream(event.call, answers);
  }
  return answers;
}

void read_core::continue_stream(call_id call, std::vector<rpc_answer>& answers) {
  const auto found = streams_.find(call);
  if (found == streams_.end())
    return;
  const auto before = scanned_->keys;
  answers.push_back(next_part(call, found->second.stream));
  count_scanned(found->second.request, before);
  if (answers.back().ends)
    streams_.erase(found);
}

std::vector<rpc_answer> read_core::end_overdue_streams(time_point now) {
  const auto compacted = store_.snapshot()->compacted();
  std::vector<rpc_answer> ended;
  for (auto& [call, open] : streams_) {
    if (open.revision < compacted && !open.compacted_at)
      open.compacted_at = now;
    if (open.compacted_at && now - *open.compacted_at >= max_compaction_delay)
      ended.push_back(refuse_with(call, errc::timeout));
  }
  for (const auto& each : ended)
    end_call(each.call);
  return ended;
}

rpc_answer read_core::answer_and_count(const read_call& call,
                                       const std::shared_ptr<const mvcc::snapshot>& source) {
  const auto before = scanned_->keys;
  auto result = answer(call, source);
  if (!left_) // else the next reader starts over
    count_scanned(call, before);
  return result;
}

void read_core::count_scanned(const read_call& call, std::uint64_t before) const {
  if (scanned_->keys > before)
    meter_->load->add({call.metadata.get(), call.method, call.body.view()},
                      {.keys_scanned = scanned_->keys - before});
}

rpc_answer read_core::answer(const read_call& call,
                             const std::shared_ptr<const mvcc::snapshot>& source) {
  switch (call.method) {
  case rpc_method::kv_range:
    return range(call, *source);
  case rpc_method::kv_range_stream:
    return open_stream(call, source);
  case rpc_method::kv_txn:
    return transaction(call, *source);
  case rpc_method::keys_list:
    return list(call, *source);
  case rpc_method::keys_usage:
    return usage(call, *source);
  case rpc_method::keys_decode:
    return decode(call);
  case rpc_method::changes_read:
    return read_changes(call);
  case rpc_method::cluster_member_list:
    return member_list(call);
  case rpc_method::maintenance_alarm:
    return alarm_list(call, *source);
  case rpc_method::maintenance_status:
    return status(call, *source);
  case rpc_method::maintenance_downgrade:
    return downgrade(call, *source);
  case rpc_method::lease_time_to_live:
    return attached_keys(call, *source);
  case rpc_method::lease_leases:
    return lease_list(call);
  case rpc_method::auth_auth_status:
  case rpc_method::auth_user_get:
  case rpc_method::auth_user_list:
  case rpc_method::auth_role_get:
  case rpc_method::auth_role_list:
    return auth_query(call, *source);
  case rpc_method::v2_read:
    return v2_query(call);
  default:
    fail_invariant("only reads reach a reader", std::source_location::current());
  }
}

void read_core::fill(etcdserverpb::ResponseHeader& header) const {
  header.set_cluster_id(identity_.cluster.value);
  header.set_member_id(identity_.member.value);
  header.set_raft_term(raft_.term.value);
}

rpc_answer read_core::reply_within_limit(call_id call, errc error,
                                         const google::protobuf::MessageLite& response) const {
  if (error == errc::message_too_large
      || (error == errc::none && response.ByteSizeLong() > limits_.response_bytes))
    return refuse_with(call, errc::message_too_large, response_limit_error(limits_.response_bytes));
  return error == errc::none ? reply(call, response) : refuse_with(call, error);
}

template <class Request>
void read_core::note_duration(std::string_view prefix, const Request& request,
                              std::chrono::nanoseconds took) const {
  if (took <= slow_)
    return;
  meter_->apply.slow_applies.add();
  log_slow_request(prefix, summary_of(request), took, slow_);
}

rpc_answer read_core::range(const read_call& call, const mvcc::snapshot& source) {
  parse(range_request_, call.body);
  if (const auto denial = auth::check_request(*auth_, caller_of(call.sender), range_request_);
      denial != errc::none)
    return deny(call, denial);
  range_response_.Clear();
  auto start = meter_.now();
  if (cold_until_) {
    const cached_source cached{source, SIZE_MAX};
    answer_room room{limits_.response_bytes};
    const auto error = evaluate(cached, range_request_, range_response_, room);
    return cached.missed() ? leave(call) : finish_range(call.call, error, start);
  }
  const auto keys =
    needs_values(range_request_) ? nullptr : source.with(mvcc::scan_mode::keys_only);
  const brief_source brief{keys ? *keys : source, longest_};
  // A range returns each key once, so from a store below the limit it needs no measuring. Only the
  // reader of long lists gets far enough for that to matter.
  const bool fits = !range_request_.range_end().empty() && longest_.bytes > unmeasured_bytes
                    && engine_.sizes().total() < limits_.response_bytes;
  const auto error = build_within(
    limits_.response_bytes, fits ? limits_.response_bytes : unmeasured_bytes, range_response_,
    [&](answer_room& room) {
      range_keys_.clear();
      return evaluate(brief, range_request_, range_response_, room, &range_keys_);
    },
    [&] { return measure(brief, range_request_, limits_.response_bytes); });
  if (brief.cut()) {
    range_response_ = {};
    range_keys_.clear();
    return leave(call);
  }
  return finish_range(call.call, error, start);
}

rpc_answer read_core::finish_range(call_id call, errc error, time_point start) {
  const auto took = meter_.since(start);
  meter_->reads.range_duration[error == errc::none ? 1 : 0].observe(took);
  note_duration("read-only range ", range_request_, took);
  if (error == errc::none) {
    meter_->reads.ranges.add();
    fill(*range_response_.mutable_header());
  }
  if (error == errc::none && range_keys_.keys() > 0) {
    auto message = range_keys_.finish(range_response_);
    if (message.size() <= limits_.response_bytes)
      return reply_with(call, std::move(message));
    error = errc::message_too_large;
  }
  range_keys_.clear();
  auto result = reply_within_limit(call, error, range_response_);
  if (result.error == errc::message_too_large || result.message.size() > kept_message_bytes)
    range_response_ = {};
  return result;
}

rpc_answer read_core::transaction(const read_call& call, const mvcc::snapshot& source) {
  etcdserverpb::TxnRequest request;
  etcdserverpb::TxnResponse response;
  parse(request, call.body);
  if (const auto denial = auth::check_request(*auth_, caller_of(call.sender), request);
      denial != errc::none)
    return deny(call, denial);
  const auto start = meter_.now();
  const brief_source brief{source, longest_};
  // Each pass over the transaction starts with the whole limit.
  std::optional<brief_source> reads;
  const auto next_pass = [&]() -> const brief_source& {
    return reads.emplace(static_cast<const mvcc::source&>(brief), brevity_of(limits_.txn_reads));
  };
  const auto error = build_within(
    limits_.response_bytes, unmeasured_bytes, response,
    [&](answer_room& room) { return apply::evaluate(next_pass(), request, response, room); },
    [&] {
      const apply::txn_plan plan{next_pass(), request};
      const auto bytes = apply::measure(*reads, plan, request, limits_.response_bytes);
      return reads->cut() ? limits_.response_bytes : bytes;
    });
  if (brief.cut())
    return leave(call);
  note_duration("read-only txn ", request, meter_.since(start));
  if (reads->cut())
    return refuse_with(call.call, errc::request_too_large,
                       txn_limit_error(*reads, limits_.txn_reads));
  if (error != errc::none)
    return reply_within_limit(call.call, error, response);
  auto ops = apply::count_ops(request, response);
  meter_->reads.ranges.add(ops.ranges);
  if (ops.all() > 1)
    meter_->reads.txns.add();
  fill(*response.mutable_header());
  return reply_within_limit(call.call, error, response);
}

rpc_answer read_core::leave(const read_call& call) {
  long_.push_back(call);
  left_ = true;
  return {};
}

rpc_answer read_core::open_stream(const read_call& call,
                                  std::shared_ptr<const mvcc::snapshot> source) {
  if (streams_.size() >= max_streams)
    return refuse_with(call.call, errc::too_many_requests);
  parse(range_request_, call.body);
  if (const auto denial = auth::check_request(*auth_, caller_of(call.sender), range_request_);
      denial != errc::none)
    return deny(call, denial);
  if (!needs_values(range_request_))
    source = source->with(mvcc::scan_mode::keys_only);
  const auto revision = source->revision();
  range_stream stream{std::move(source), range_request_, stream_part_bytes};
  auto first = next_part(call.call, stream);
  if (!first.ends)
    streams_.emplace(call.call, open_range{call, std::move(stream), revision});
  return first;
}

rpc_answer read_core::next_part(call_id call, range_stream& stream) {
  etcdserverpb::RangeResponse response;
  if (auto error = stream.next(range_keys_, response); error != errc::none) {
    range_keys_.clear();
    return refuse_with(call, error);
  }
  if (stream.done())
    fill(*response.mutable_header());
  auto part = reply_with(call, range_keys_.finish(response, true));
  part.ends = stream.done();
  return part;
}

rpc_answer read_core::member_list(const read_call& call) {
  etcdserverpb::MemberListResponse response;
  fill(*response.mutable_header());
  auto show = [&](std::string_view, std::string_view bytes) {
    apply::show_member(bytes, *response.add_members());
    return true;
  };
  engine_.latest().visit(storage::family::member, {}, std::nullopt, show);
  return reply(call.call, response);
}

rpc_answer read_core::alarm_list(const read_call& call, const mvcc::snapshot& source) {
  etcdserverpb::AlarmRequest request;
  parse(request, call.body);
  etcdserverpb::AlarmResponse response;
  fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  for (const auto& stored : apply::stored_alarms(engine_.latest())) {
    if (request.alarm() != etcdserverpb::NONE && request.alarm() != stored.alarm())
      continue;
    auto& alarm = *response.add_alarms();
    alarm.set_memberid(stored.member_id());
    alarm.set_alarm(stored.alarm());
  }
  return reply(call.call, response);
}

rpc_answer read_core::downgrade(const read_call& call, const mvcc::snapshot& source) {
  etcdserverpb::DowngradeResponse response;
  if (auto error = apply::validate_downgrade(engine_.latest(), response); error != errc::none)
    return refuse_with(call.call, error);
  fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  return reply(call.call, response);
}

std::vector<rpc_answer> read_core::hash_on(time_point now) {
  return hashes_.step(now, [this](etcdserverpb::ResponseHeader& header) { fill(header); });
}

void read_core::check() {
  // Nobody's call: the answer goes nowhere.
  hashes_.add({.call = {~std::uint32_t{0} - 16, 0, 0},
               .method = rpc_method::maintenance_hash_kv,
               .body = {}});
}

rpc_answer read_core::status(const read_call& call, const mvcc::snapshot& source) {
  // The service has put the errors that only it knows into the body.
  etcdserverpb::StatusResponse response;
  parse(response, call.body);
  fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  auto sizes = engine_.sizes();
  response.set_version(identity_.version);
  response.set_storageversion(std::string{etcd_cluster_version});
  response.set_dbsize(static_cast<std::int64_t>(sizes.total()));
  response.set_dbsizeinuse(static_cast<std::int64_t>(sizes.in_use()));
  response.set_dbsizequota(identity_.quota_bytes);
  response.set_leader(raft_.leader.value);
  response.set_raftterm(raft_.term.value);
  response.set_raftindex(raft_.commit.value);
  response.set_raftappliedindex(applied_.value);
  // Until it knows its own record.
  response.set_islearner(raft_.role == raft_role::learner);
  engine_.latest().visit(storage::family::member, {}, std::nullopt,
                         [&](std::string_view, std::string_view bytes) {
                           etcdserverpb::Member member;
                           apply::show_member(bytes, member);
                           if (member.id() == identity_.member.value)
                             response.set_islearner(member.islearner());
                           return true;
                         });
  auto downgrade = apply::downgrade_target(engine_.latest());
  response.mutable_downgradeinfo()->set_enabled(!downgrade.empty());
  response.mutable_downgradeinfo()->set_targetversion(std::move(downgrade));
  if (raft_.leader == member_id{})
    response.add_errors("etcdserver: no leader");
  for (const auto& alarm : apply::stored_alarms(engine_.latest()))
    response.add_errors(text_of(alarm));
  return reply(call.call, response);
}

} // namespace troupe::read
