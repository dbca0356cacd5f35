#include "actors/node/embedded/stream_call.hpp"

#include "actors/edge/protocol/client_log.hpp"
#include "actors/edge/protocol/edge_shared.hpp"
#include "actors/edge/protocol/eviction.hpp"
#include "messages/answer_bundle.hpp"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::embedded {

namespace {

/// A message that waits for its answer costs the node more than its bytes.
constexpr std::size_t min_write_cost = 64;

constexpr std::chrono::seconds stall_check_interval{1};

std::size_t size_of(const rpc_answer& answer) {
  return answer.message.size() + answer.tail.size() + grpc_prefix_size;
}

/// Returns the message whose gRPC prefix starts at `offset`.
blob message_in_bundle(const blob& bundle, std::size_t offset) {
  std::size_t length = 0;
  for (const auto byte : bundle.view().substr(offset + 1, grpc_prefix_size - 1))
    length = length << 8 | static_cast<unsigned char>(byte);
  return bundle.slice(offset + grpc_prefix_size, length);
}

} // namespace

stream_call::stream_call(std::shared_ptr<session> on, const clients::call_headers& headers,
                         clients::stream_handlers handlers)
    : call(std::move(on), headers),
      receiver_(std::make_shared<receiver>(receiver{std::move(handlers)})) {
  if (shape().client_stream)
    send(call_event::what::open);
}

stream_call::~stream_call() {
  receiver_->done = true;
}

void stream_call::write(blob message) {
  if (!is_open() || writes_closed_)
    return;
  if (auto refusal = check_size(message, settings().limits); !refusal.ok()) {
    refusal.not_executed = !has_started();
    abort(std::move(refusal));
  } else if (shape().client_stream) {
    writes_.push_back(std::move(message));
    send_writes();
  } else {
    writes_closed_ = true;
    send(call_event::what::request, std::move(message));
    ++unreported_writes_;
  }
  if (end_ || receiver_->handlers.on_written)
    run_callbacks_later();
}

void stream_call::close_writes() {
  if (!is_open() || std::exchange(writes_closed_, true))
    return;
  if (shape().client_stream) {
    half_close_due_ = true;
    send_writes();
  } else {
    abort({.code = grpc_code::unknown, .message = "EOF", .not_executed = true});
    run_callbacks_later();
  }
}

void stream_call::send_writes() {
  while (is_open() && !writes_.empty() && unanswered_bytes_ <= settings().limits.max_unread_bytes) {
    unanswered_bytes_ += std::max(writes_.front().size(), min_write_cost);
    send(call_event::what::message, std::move(writes_.front()));
    writes_.pop_front();
    ++unreported_writes_;
  }
  if (writes_.empty() && std::exchange(half_close_due_, false))
    send(call_event::what::half_close);
}

void stream_call::pause() {
  paused_ = true;
}

void stream_call::resume() {
  if (std::exchange(paused_, false) && (!responses_.empty() || end_))
    run_callbacks_later();
}

void stream_call::on_step(charged_answer&& received, clients::call_status* end) {
  if (end != nullptr)
    end_ = std::move(*end);
  if (received.answer.has_message)
    enqueue(std::move(received));
  unanswered_bytes_ = 0;
  send_writes();
  run_callbacks();
}

void stream_call::on_deadline(clients::call_status status) {
  abort(std::move(status));
  paused_ = false;
  run_callbacks();
}

void stream_call::enqueue(charged_answer&& received) {
  if (response_bytes_ > settings().limits.max_stream_unsent_bytes) {
    evict("too many unread responses on this stream");
    return;
  }
  const auto& answer = received.answer;
  if (answer.ends && (paused_ || !responses_.empty()))
    received.charge = settings().output->charge(size_of(answer));
  owes_writable_ = owes_writable_ || (answer.wants_writable && shape().server_stream);
  response_bytes_ += size_of(answer);
  responses_.push_back(std::move(received));
}

blob stream_call::next_response() {
  const auto& answer = responses_.front().answer;
  progressed_ = true;
  blob result;
  if (answer.bundled == 0) {
    result = whole_message(answer);
  } else {
    result = message_in_bundle(answer.message, bundle_offset_);
    bundle_offset_ += grpc_prefix_size + result.size();
    if (bundle_offset_ < answer.message.size())
      return result;
  }
  bundle_offset_ = 0;
  response_bytes_ -= size_of(answer);
  responses_.pop_front();
  return result;
}

void stream_call::abort(clients::call_status status) {
  cancel(status.code);
  writes_.clear();
  responses_.clear();
  response_bytes_ = 0;
  bundle_offset_ = 0;
  end_ = std::move(status);
}

void stream_call::evict(std::string_view cause) {
  write_log(
    client_warning{client_warning::what::reset_stream, remote_name, std::string{cause}, &shape()});
  abort(
    {.code = is_resumable(shape().method) ? grpc_code::unavailable : grpc_code::resource_exhausted,
     .message = std::string{"etcdserver: "}.append(cause)});
}

void stream_call::start_stall_timer() {
  stall_timer_ = loop().start_timer(loop().now() + stall_check_interval, [this] { check_stall(); });
}

// The rules are those of the client port. A paused client learns of an eviction when it resumes.
void stream_call::check_stall() {
  const auto now = loop().now();
  if (std::exchange(progressed_, false))
    last_progress_ = now;
  const bool is_watch = shape().method == rpc_method::watch_watch;
  output_holder holder{.is_watch = is_watch, .last_progress = last_progress_};
  for (const auto& [answer, charge] : responses_) {
    holder.oversized = holder.oversized || charge.is_oversized();
    holder.bytes += charge.is_oversized() ? 0 : charge.bytes();
  }
  const auto& budget = *settings().output;
  const bool has_timeout = !is_subscription(shape().method);
  if (!choose_evictions({holder}, budget, shortages_.poll(budget), now).empty())
    evict(eviction_cause);
  else if (!responses_.empty() && has_timeout
           && now - last_progress_ >= settings().limits.stall_timeout)
    evict("timed out waiting for the client to read its response");
  if (responses_.empty())
    stall_timer_.reset();
  else
    start_stall_timer();
}

void stream_call::run_callbacks_later() {
  if (!callback_timer_)
    callback_timer_ = loop().start_timer(loop().now(), [this] { run_callbacks(); });
}

void stream_call::run_callbacks() {
  const auto to = receiver_;
  callback_timer_.reset();
  // Writes that these callbacks make are reported in a later round.
  for (auto due = std::exchange(unreported_writes_, 0);
       due > 0 && !to->done && to->handlers.on_written; --due)
    to->handlers.on_written();
  while (!to->done && !paused_ && !responses_.empty())
    to->handlers.on_message(next_response());
  if (to->done)
    return;
  if (end_ && !paused_) {
    to->done = true;
    drop_deadline();
    const auto status = *end_;
    to->handlers.on_end(status);
    return;
  }
  const auto low_water =
    settings().output->is_under_pressure() ? 0 : settings().limits.low_water_bytes;
  if (response_bytes_ <= low_water && std::exchange(owes_writable_, false))
    send(call_event::what::writable);
  if (!responses_.empty() && !stall_timer_) {
    progressed_ = false;
    last_progress_ = loop().now();
    shortages_.poll(*settings().output);
    start_stall_timer();
  }
}

} // namespace troupe::embedded
