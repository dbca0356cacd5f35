// The part of cluster that loses volumes and carries out --auto-rejoin with the product's rules.
#include "actors/node/joining/rejoin_rules.hpp"
#include "actors/peer/replacement.hpp"
#include "actors/sim/cluster/cluster.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <fmt/format.h>

namespace troupe::sim {

void cluster::lose_volume(const fault& what) {
  auto& node = this->node(what.node);
  if (!node.is_up() || !oracle_.members().is_voter(node.id()) || !can_decide(node.id()))
    return;
  power_off(what.node);
  node.rotten = node.rejoins = true;
  recorder_.note(what.node, "lost its volume");
  stage_.after(what.lasts,
               [this, what] { rejoin(what.node, make_rejoin_id(random_()), what.amount); });
}

std::vector<peer::inquiry_result> cluster::survey(node_number by) {
  std::vector<peer::inquiry_result> replies;
  for (const auto& other : nodes_) {
    const auto* peers = other->is_up() ? other->peers() : nullptr;
    if (!peers || stage_.is_paused(other->number()) || !reach_each_other(by, other->number()))
      continue;
    auto status = peers->rejoin_status();
    status.accepts_rejoin = true;
    // Simulated connections never close.
    for (auto& member : status.members) {
      const auto number = number_of(member.id);
      member.connected = number != 0 && node(number).is_up();
    }
    replies.push_back({.description = peers->description,
                       .url = other->config().advertise_peer_urls.front(),
                       .status = std::move(status)});
  }
  return replies;
}

void cluster::rejoin(node_number number, member_id new_id, std::int64_t crashes) {
  using action = rejoin_decision::action;
  auto& node = this->node(number);
  // If an operator has removed the member meanwhile, the administrator adds it again.
  node.rejoins = !node.is_up() && member_at(number) != member_id{};
  if (!node.rejoins || !failure_.empty())
    return;
  auto config = node.config();
  config.join_existing = true;
  const auto replies = survey(number);
  rejoin_attempt attempt{.new_id = new_id, .round = random_()};
  for (const auto& reply : replies)
    attempt.dialed_by[reply.description->member] = member_at(number);
  const auto decision = decide_rejoin(config, attempt, replies);
  trace_.line(now(), [&] { return fmt::format("n{} rejoins: {}", number, decision.why); });
  if (decision.next == action::replace) {
    const auto& via = *std::ranges::find(replies, decision.via, &peer::inquiry_result::url);
    if (const auto change = peer::replacement_for(decision.request, *via.description, via.status))
      caf::anon_send(this->node(number_of(via.description->member)).core().member,
                     troupe::propose{{{0, entry_kind::configuration, encode(*change)}}});
  }
  if (crashes > 0 && random_() % 2 == 0) {
    // The process has stored nothing, so the next one differs only in the id that it draws.
    --crashes;
    new_id = make_rejoin_id(random_());
  } else if (decision.next == action::join) {
    if (decision.invited.identity.member == node.id())
      return report(fmt::format("n{} rejoins under its old id", number));
    return start_as(number, decision.invited.identity);
  }
  stage_.after(std::chrono::milliseconds{100}, [=, this] { rejoin(number, new_id, crashes); });
}

} // namespace troupe::sim
