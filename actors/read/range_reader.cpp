#include "actors/read/range_reader.hpp"

#include "actors/runtime/log/slow_request_log.hpp"
#include "storage/auth/request_access.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/requests/cached_source.hpp"
#include "storage/requests/kv_apply.hpp"
#include "storage/requests/op_counts.hpp"
#include "storage/requests/range_query.hpp"
#include "storage/requests/txn_measure.hpp"

#include <algorithm>
#include <utility>

namespace troupe::read {

namespace {

/// The buffer of a larger response is freed instead of reused.
constexpr std::size_t kept_message_bytes = 1 << 20;

/// A response is built up to this size at once. A larger one is measured first, so that one above
/// the limit costs little memory.
constexpr std::size_t unmeasured_bytes = std::size_t{32} << 20;

/// The same for a page of a list. kube-apiserver reads 10,000 objects at a time.
std::size_t unmeasured_bytes_of(const etcdserverpb::RangeRequest& request) {
  constexpr std::int64_t max_page_keys = 10'000;
  constexpr std::size_t bytes_per_key = std::size_t{20} << 10;
  const auto keys = request.limit() > 0 && request.limit() <= max_page_keys ? request.limit() : 0;
  return std::max(unmeasured_bytes, static_cast<std::size_t>(keys) * bytes_per_key);
}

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

template <class Request>
void note_duration(const read_context& context, std::string_view prefix, const Request& request,
                   std::chrono::nanoseconds took) {
  if (took <= context.slow)
    return;
  context.meter->apply.slow_applies.add();
  log_slow_request(prefix, summary_of(request), took, context.slow);
}

} // namespace

std::optional<rpc_answer> range_reader::from_memory(const read_context& context,
                                                    const read_call& call,
                                                    const mvcc::snapshot& source) {
  parse_body(buffers_.request, call.body);
  // Every failure is left to a reader: it writes the audit record of a denial, and reports
  // corruption.
  if (auth::check_request(*context.auth_state, caller_of(call.sender), buffers_.request)
      != errc::none)
    return std::nullopt;
  buffers_.response.Clear();
  const auto start = context.meter.now();
  const auto before = context.scanned->keys;
  const cached_source cached{source, max_cached_read_bytes};
  answer_room room{context.limits.response_bytes};
  try {
    if (evaluate(cached, buffers_.request, buffers_.response, room) != errc::none
        || cached.missed())
      return std::nullopt;
  } catch (const storage::storage_error&) {
    return std::nullopt;
  }
  context.meter->reads.batch_reads.observe(1);
  context.count_scanned(call, before);
  auto answer = finish_range(context, call.call, errc::none, start);
  answer.only_read = true;
  return answer;
}

std::optional<rpc_answer> range_reader::range(const read_context& context, const read_call& call,
                                              const mvcc::snapshot& source, bool only_cached) {
  parse_body(buffers_.request, call.body);
  if (const auto denial =
        auth::check_request(*context.auth_state, caller_of(call.sender), buffers_.request);
      denial != errc::none)
    return deny_read(call, denial);
  buffers_.response.Clear();
  auto start = context.meter.now();
  if (only_cached) {
    const cached_source cached{source, SIZE_MAX};
    answer_room room{context.limits.response_bytes};
    const auto error = evaluate(cached, buffers_.request, buffers_.response, room);
    if (cached.missed())
      return std::nullopt;
    return finish_range(context, call.call, error, start);
  }
  const brief_source brief{source, context.longest};
  // A range returns each key once, so from a store below the limit it needs no measuring. Only the
  // reader of long lists gets far enough for that to matter.
  const bool fits = !buffers_.request.range_end().empty()
                    && context.longest.bytes > unmeasured_bytes
                    && context.engine.sizes().total() < context.limits.response_bytes;
  const auto error = build_within(
    context.limits.response_bytes,
    fits ? context.limits.response_bytes : unmeasured_bytes_of(buffers_.request), buffers_.response,
    [&](answer_room& room) {
      buffers_.keys.clear();
      return evaluate(brief, buffers_.request, buffers_.response, room, &buffers_.keys);
    },
    [&] { return measure(brief, buffers_.request, context.limits.response_bytes); });
  if (brief.cut()) {
    buffers_.response = {};
    buffers_.keys.clear();
    return std::nullopt;
  }
  return finish_range(context, call.call, error, start);
}

rpc_answer range_reader::finish_range(const read_context& context, call_id call, errc error,
                                      time_point start) {
  const auto took = context.meter.since(start);
  context.meter->reads.range_duration[error == errc::none ? 1 : 0].observe(took);
  note_duration(context, "read-only range ", buffers_.request, took);
  if (error == errc::none) {
    context.meter->reads.ranges.add();
    context.fill(*buffers_.response.mutable_header());
  }
  if (error == errc::none && buffers_.keys.keys() > 0) {
    auto message = buffers_.keys.finish(buffers_.response);
    if (message.size() <= context.limits.response_bytes)
      return reply_with(call, std::move(message));
    error = errc::message_too_large;
  }
  buffers_.keys.clear();
  auto result = context.reply_within_limit(call, error, buffers_.response);
  if (result.error == errc::message_too_large || result.message.size() > kept_message_bytes)
    buffers_.response = {};
  return result;
}

std::optional<rpc_answer> range_reader::transaction(const read_context& context,
                                                    const read_call& call,
                                                    const mvcc::snapshot& source) {
  etcdserverpb::TxnRequest request;
  etcdserverpb::TxnResponse response;
  parse_body(request, call.body);
  if (const auto denial = auth::check_request(*context.auth_state, caller_of(call.sender), request);
      denial != errc::none)
    return deny_read(call, denial);
  const auto start = context.meter.now();
  const brief_source brief{source, context.longest};
  // Each pass over the transaction starts with the whole limit.
  std::optional<brief_source> reads;
  const auto next_pass = [&]() -> const brief_source& {
    return reads.emplace(static_cast<const mvcc::source&>(brief),
                         brevity_of(context.limits.txn_reads));
  };
  const auto error = build_within(
    context.limits.response_bytes, unmeasured_bytes, response,
    [&](answer_room& room) { return apply::evaluate(next_pass(), request, response, room); },
    [&] {
      const apply::txn_plan plan{next_pass(), request};
      const auto bytes = apply::measure(*reads, plan, request, context.limits.response_bytes);
      return reads->cut() ? context.limits.response_bytes : bytes;
    });
  if (brief.cut())
    return std::nullopt;
  note_duration(context, "read-only txn ", request, context.meter.since(start));
  if (reads->cut())
    return refuse_with(call.call, errc::request_too_large,
                       txn_limit_error(*reads, context.limits.txn_reads));
  if (error != errc::none)
    return context.reply_within_limit(call.call, error, response);
  auto ops = apply::count_ops(request, response);
  context.meter->reads.ranges.add(ops.ranges);
  if (ops.all() > 1)
    context.meter->reads.txns.add();
  context.fill(*response.mutable_header());
  return context.reply_within_limit(call.call, error, response);
}

rpc_answer range_reader::open_stream(const read_context& context, const read_call& call,
                                     std::shared_ptr<const mvcc::snapshot> source) {
  if (streams_.size() >= max_streams)
    return refuse_with(call.call, errc::too_many_requests);
  parse_body(buffers_.request, call.body);
  if (const auto denial =
        auth::check_request(*context.auth_state, caller_of(call.sender), buffers_.request);
      denial != errc::none)
    return deny_read(call, denial);
  const auto revision = source->revision();
  range_stream stream{std::move(source), buffers_.request, stream_part_bytes};
  auto first = next_part(context, call.call, stream);
  if (!first.ends)
    streams_.emplace(call.call, open_range{call, std::move(stream), revision});
  return first;
}

rpc_answer range_reader::next_part(const read_context& context, call_id call,
                                   range_stream& stream) {
  etcdserverpb::RangeResponse response;
  if (auto error = stream.next(buffers_.keys, response); error != errc::none) {
    buffers_.keys.clear();
    return refuse_with(call, error);
  }
  if (stream.done())
    context.fill(*response.mutable_header());
  auto part = reply_with(call, buffers_.keys.finish(response, true));
  part.ends = stream.done();
  return part;
}

void range_reader::continue_stream(const read_context& context, call_id call,
                                   std::vector<rpc_answer>& answers) {
  const auto found = streams_.find(call);
  if (found == streams_.end())
    return;
  const auto before = context.scanned->keys;
  try {
    answers.push_back(next_part(context, call, found->second.stream));
  } catch (const storage::read_error&) {
    answers.push_back(refuse_unreadable(found->second.request));
  }
  context.count_scanned(found->second.request, before);
  if (answers.back().ends)
    streams_.erase(found);
}

std::vector<rpc_answer> range_reader::overdue_streams(const read_context& context, time_point now) {
  const auto compacted = context.store.snapshot()->compacted();
  std::vector<rpc_answer> ended;
  for (auto& [call, open] : streams_) {
    if (open.revision < compacted && !open.compacted_at)
      open.compacted_at = now;
    if (open.compacted_at && now - *open.compacted_at >= max_compaction_delay)
      ended.push_back(refuse_with(call, errc::timeout));
  }
  return ended;
}

void range_reader::swap_buffers(buffers& other) {
  buffers_.request.Swap(&other.request);
  buffers_.response.Swap(&other.response);
  std::swap(buffers_.keys, other.keys);
}

} // namespace troupe::read
