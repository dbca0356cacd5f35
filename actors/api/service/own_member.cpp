#include "actors/api/service/own_member.hpp"

#include <chrono>
#include <utility>

namespace troupe::service {

namespace {

/// How long what a member says of itself may stay unapplied before it is said again.
constexpr auto announcement_retry = std::chrono::seconds{1};

} // namespace

void own_member::announce(announcement what) {
  announcement_ = std::move(what);
}

void own_member::on(const members_applied& news) {
  if (!announcement_)
    return;
  const auto member = news.now.members.find(announcement_->member);
  // One that only waits for its vote will be asked as any other.
  is_learner_ =
    member != news.now.members.end() && member->second.is_learner && !member->second.awaits_vote;
  const auto own = news.published.find(announcement_->member);
  ever_announced_ |= own != news.published.end();
  announced_ = own != news.published.end() && own->second == announcement_->what;
}

std::optional<blob> own_member::for_new_leader() const {
  if (!announcement_)
    return std::nullopt;
  return announcement_->command;
}

// The first attempt may be lost: of a member that has just joined, the others know no way to it
// yet.
std::optional<blob> own_member::on_tick(time_point now) {
  if (!announcement_ || announced_)
    return std::nullopt;
  if (announced_at_ == time_point::min())
    announced_at_ = now;
  if (now - announced_at_ < announcement_retry)
    return std::nullopt;
  announced_at_ = now;
  return announcement_->command;
}

} // namespace troupe::service
