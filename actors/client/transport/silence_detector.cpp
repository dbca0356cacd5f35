#include "actors/client/transport/silence_detector.hpp"

#include <algorithm>

namespace troupe::clients {

operation_ptr silence_detector::add(rpc_method method, wait_list::callback on_silence) {
  auto& to = method == rpc_method::watch_watch ? watches_ : calls_;
  const bool is_first = to.open.empty();
  auto entry = to.open.add(std::move(on_silence));
  if (is_first) {
    to.since = loop_.now();
    schedule();
  }
  return entry;
}

time_point silence_detector::next_probe() const {
  const auto quiet_since = std::max(channel_.last_received(), probed_at_);
  const auto due = [&](const group& of, std::chrono::nanoseconds pause) {
    return of.open.empty() ? time_point::max() : std::max(quiet_since, of.since) + pause;
  };
  return std::min(due(calls_, timeout_ / 4), due(watches_, timeout_ + (timeout_ / 2)));
}

// The timer is not postponed for each response. It finds a later time when it fires.
void silence_detector::schedule() {
  const auto due = next_probe();
  if (probe_ != nullptr || due >= timer_due_)
    return;
  timer_due_ = due;
  timer_ = loop_.start_timer(due, [this] {
    timer_due_ = time_point::max();
    if (next_probe() <= loop_.now())
      probe();
    schedule();
  });
}

void silence_detector::probe() {
  probed_at_ = loop_.now();
  probe_ = channel_.call(
    {.method = rpc_method::health_check, .deadline = probed_at_ + timeout_ - (timeout_ / 4)}, {},
    [this](const call_status& status, const blob&) {
      wait_list silent;
      if (status.code == grpc_code::deadline_exceeded && channel_.last_received() < probed_at_) {
        silent.take(calls_.open);
        silent.take(watches_.open);
        // A firewall may have dropped the connections to all members, which themselves are well.
        channel_.replace_connection();
      }
      probe_.reset();
      schedule();
      silent.notify({grpc_code::unavailable, "the member does not respond"});
    });
}

} // namespace troupe::clients
