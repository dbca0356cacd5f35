// The members of read_core that run reads in slices, through the read_scheduler.

#include "actors/read/read_core.hpp"

#include <utility>

namespace troupe::read {

namespace {

struct read_expired {};

} // namespace

void read_core::run_in_slices(const slice_limits& limits) {
  scheduler_ = std::make_unique<read_scheduler>(*scanned_, limits);
  scanned_->pause = [this] { suspend_read(); };
}

void read_core::queue_read(const read_call& call, const clock& time) {
  auto flow = flow_of(call.call, call.metadata.get(), call.sender);
  const bool only_sums = call.method == rpc_method::keys_usage;
  // A queue of its own, so that the connection's listings do not wait for it.
  if (only_sums)
    flow.connection = ~flow.connection;
  if (only_sums || call.method == rpc_method::kv_range_stream)
    cancellable_[call.call] = flow;
  auto read = [this, call, &time] { add_answer(run_read(call, time), finished_); };
  refuse_dropped(scheduler_->add(flow, call.call, call.body.size(), std::move(read), !only_sums));
}

rpc_answer read_core::run_read(const read_call& call, const clock& time) try {
  if (call.deadline <= time.now())
    return refuse_with(call.call, errc::deadline_exceeded);
  is_expired_ = [&] { return call.has_client_deadline && call.deadline <= time.now(); };
  auto answer = answer_and_count(call, take_snapshot());
  if (left_)
    cancellable_.erase(call.call);
  return answer;
} catch (const read_expired&) {
  count_scanned(call, 0);
  return refuse_with(call.call, errc::deadline_exceeded);
}

void read_core::queue_part(flow_id flow, call_id call) {
  refuse_dropped(scheduler_->add(flow, call, 0, [this, call] {
    is_expired_ = nullptr;
    continue_stream(call, finished_);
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
  streams_.erase(call);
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
  range_buffers aside;
  if (!spare_buffers_.empty()) {
    aside = std::move(spare_buffers_.back());
    spare_buffers_.pop_back();
  }
  const auto swap_buffers = [&] {
    range_request_.Swap(&aside.request);
    range_response_.Swap(&aside.response);
    std::swap(range_keys_, aside.keys);
  };
  auto auth = auth_;
  auto is_expired = is_expired_;
  swap_buffers();
  scheduler_->suspend();
  is_expired_ = std::move(is_expired);
  if (is_expired_ && is_expired_())
    throw read_expired{};
  swap_buffers();
  auth_ = std::move(auth);
  if (spare_buffers_.size() < max_spare_buffers)
    spare_buffers_.push_back(std::move(aside));
}

} // namespace troupe::read
