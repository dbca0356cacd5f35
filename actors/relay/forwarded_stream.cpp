#include "actors/relay/forwarded_stream.hpp"

#include <utility>

namespace troupe::relays {

namespace {

constexpr std::size_t message_overhead_bytes = 64;
constexpr std::size_t response_window_bytes = 65'536;
constexpr std::size_t max_unwritten_requests = 64;

std::size_t memory_of(const blob& message) {
  return message.size() + message_overhead_bytes;
}

} // namespace

forwarded_stream::forwarded_stream(call_id call, clients::stream_ptr upstream)
    : call_(call), upstream_(std::move(upstream)) {}

void forwarded_stream::write(blob request) {
  held_bytes_ += unwritten_.emplace_back(memory_of(request));
  upstream_->write(std::move(request));
}

void forwarded_stream::close_writes() {
  upstream_->close_writes();
}

void forwarded_stream::on_written(std::vector<rpc_answer>& out) {
  if (unwritten_.empty())
    return;
  held_bytes_ -= unwritten_.front();
  unwritten_.pop_front();
  if (unwritten_.size() <= max_unwritten_requests)
    release_responses(out);
}

void forwarded_stream::on_response(blob response, std::vector<rpc_answer>& out) {
  held_bytes_ += memory_of(responses_.emplace_back(std::move(response)));
  if (unwritten_.size() <= max_unwritten_requests)
    release_responses(out);
}

void forwarded_stream::release_responses(std::vector<rpc_answer>& out) {
  if (responses_.empty())
    return;
  for (auto& response : std::exchange(responses_, {})) {
    held_bytes_ -= memory_of(response);
    unread_bytes_ += memory_of(response);
    out.push_back({.call = call_,
                   .has_message = true,
                   .wants_writable = false,
                   .message = std::move(response)});
  }
  if (unread_bytes_ >= response_window_bytes) {
    out.back().wants_writable = true;
    upstream_->pause();
  }
}

void forwarded_stream::on_writable() {
  if (std::exchange(unread_bytes_, 0) >= response_window_bytes)
    upstream_->resume();
}

} // namespace troupe::relays
