#include "apps/troupectl/endpoint_choice.hpp"

#include <algorithm>
#include <utility>

namespace troupe::ctl {

endpoint_choice::channel endpoint_choice::ready() {
  std::lock_guard lock(mutex_);
  if (chosen_ == nullptr || chosen_->GetState(true) != GRPC_CHANNEL_READY)
    chosen_ = search();
  return chosen_;
}

endpoint_choice::channel endpoint_choice::search() {
  bool others_may_come = false;
  for (std::size_t i = 0; i < all_.size(); ++i) {
    const auto& one = all_[(first_ + i) % all_.size()];
    auto state = one->GetState(true);
    if (state == GRPC_CHANNEL_READY && !(one == left_ && others_may_come))
      return one;
    others_may_come |= state == GRPC_CHANNEL_IDLE || state == GRPC_CHANNEL_CONNECTING;
  }
  return nullptr;
}

void endpoint_choice::wait(std::chrono::system_clock::time_point deadline) {
  auto soon = [&](int count) {
    return std::min(deadline, std::chrono::system_clock::now() + std::chrono::milliseconds{count});
  };
  if (all_.size() == 1)
    all_.front()->WaitForConnected(soon(50));
  else // on the first; the others are looked at after it
    all_.front()->WaitForStateChange(all_.front()->GetState(true), soon(5));
}

void endpoint_choice::on_end(const channel& used, const grpc::Status& status) {
  if (status.error_code() != grpc::StatusCode::UNAVAILABLE
      && status.error_code() != grpc::StatusCode::DEADLINE_EXCEEDED)
    return;
  std::lock_guard lock(mutex_);
  if (chosen_ != used)
    return; // another call has left it
  auto place = std::ranges::find(all_, used) - all_.begin();
  first_ = (static_cast<std::size_t>(place) + 1) % all_.size();
  left_ = std::exchange(chosen_, nullptr);
}

} // namespace troupe::ctl
