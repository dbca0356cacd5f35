// The members of read_core that run reads in slices, through the read_scheduler.

#include "actors/read/read_core.hpp"

#include <utility>

namespace troupe::read {

void read_core::run_in_slices(const slice_limits& limits) {
  scheduler_ = std::make_unique<read_scheduler>(*scanned_, limits);
  scanned_->pause = [this] { suspend_read(); };
}

void read_core::queue_read(const read_call& call, const clock& time) {
  const auto flow = flow_of(call.call, call.metadata.get(), call.sender);
  if (call.method == rpc_method::kv_range_stream)
    stream_flows_[call.call] = flow;
  schedule(flow, call.call, call.body.size(), [this, call, &time] {
    if (call.deadline <= time.now()) {
      finished_.push_back(refuse_with(call.call, errc::deadline_exceeded));
      return;
    }
    auto source = take_snapshot();
    add_answer(call, answer_newest(call, source), finished_);
  });
}

void read_core::queue_part(flow_id flow, call_id call) {
  schedule(flow, call, 0, [this, call] { continue_stream(call, finished_); });
}

void read_core::schedule(flow_id flow, call_id call, std::size_t request_bytes,
                         std::function<void()> read) {
  for (const auto& dropped : scheduler_->add(flow, call, request_bytes, std::move(read))) {
    close_stream(dropped);
    finished_.push_back(refuse_with(dropped, errc::too_many_requests));
  }
}

void read_core::close_stream(call_id call) {
  if (const auto flow = stream_flows_.extract(call))
    scheduler_->cancel(flow.mapped(), call);
  streams_.erase(call);
}

std::vector<rpc_answer> read_core::run_slice() {
  scheduler_->run_slice();
  for (const auto& answer : finished_)
    if (answer.ends)
      close_stream(answer.call);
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
  swap_buffers();
  scheduler_->suspend();
  swap_buffers();
  auth_ = std::move(auth);
  if (spare_buffers_.size() < max_spare_buffers)
    spare_buffers_.push_back(std::move(aside));
}

} // namespace troupe::read
