#include "actors/api/v2/waiter_core.hpp"

#include <utility>

namespace troupe::v2_http {

waiter_core::waiter_core(call_id call, bool stream, std::shared_ptr<output_budget> budget)
    : call_(call), stream_(stream), budget_(std::move(budget)) {}

std::optional<http_body_part> waiter_core::on(const std::vector<wait_event>& events) {
  http_body_part part;
  for (const auto& event : events)
    if (!queue_.empty() || !try_send(event, part))
      enqueue(event);
  return flush(std::move(part));
}

std::optional<http_body_part> waiter_core::start(std::uint64_t after_index) {
  after_index_ = after_index;
  return flush({});
}

std::optional<http_body_part> waiter_core::on_writable() {
  unread_bytes_ = 0;
  return flush({});
}

void waiter_core::enqueue(const wait_event& event) {
  const auto line = event.line.view();
  auto charge = budget_->try_charge(line.size(), output_priority::watch, line.data());
  if (charge && queued_bytes_ < max_queued_bytes) {
    queued_bytes_ += line.size();
    queue_.push_back({event, std::move(*charge)});
    return;
  }
  queue_.clear();
  queued_bytes_ = 0;
  dropped_index_ = event.index;
}

bool waiter_core::try_send(const wait_event& event, http_body_part& part) {
  if (!after_index_)
    return false;
  if (part.last || event.index <= *after_index_ || dropped_index_ > *after_index_)
    return true;
  if (unread_bytes_ >= window_bytes)
    return false;
  unread_bytes_ += event.line.size();
  part.bytes += event.line.view();
  part.last = !stream_;
  return true;
}

std::optional<http_body_part> waiter_core::flush(http_body_part part) {
  while (!queue_.empty() && try_send(queue_.front().event, part)) {
    queued_bytes_ -= queue_.front().event.line.size();
    queue_.pop_front();
  }
  part.call = call_;
  part.last = part.last || (after_index_ && dropped_index_ > *after_index_);
  if (part.bytes.empty() && !part.last)
    return std::nullopt;
  return part;
}

} // namespace troupe::v2_http
