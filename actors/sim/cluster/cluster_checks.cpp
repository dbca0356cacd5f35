// The part of cluster that looks at its members: after every step, and when all should be well.
#include "actors/sim/cluster/cluster.hpp"

#include <algorithm>
#include <caf/scheduled_actor.hpp>
#include <fmt/format.h>
#include <optional>
#include <utility>

namespace troupe::sim {

sim_time cluster::delay_of_write(node_number number, caf::scheduled_actor& actor) {
  if (number == 0 || !node(number).is_up())
    return sim_time{0};
  auto& core = node(number).core();
  auto ready = sim_time{0};
  const auto slowed = [this](const sim_node::slowness& slow) {
    if (now() >= slow.until)
      return now();
    return std::min(now() + slow.each * static_cast<int>(80 + random_() % 41) / 100, slow.until);
  };
  if (actor.id() == core.storage.id()) {
    auto* next = actor.mailbox().peek();
    bool writes = next && next->content().match_elements<storage::write_collected>();
    if (!writes)
      return sim_time{0};
    // Most writes are fast, some are not.
    auto longest = random_() % 20 == 0 ? 20'000U : 400U;
    const sim_time drawn = std::chrono::microseconds{50 + random_() % longest};
    ready = now() + config_.sync.value_or(drawn);
    ready = std::max({ready, node(number).disk_ready, slowed(node(number).slow_log)});
  } else if (actor.id() == core.applier.id()) {
    ready = node(number).applier_ready;
    // The store executes a batch in one step. Its result then waits for the batch's CPU time.
    if (const auto due = node(number).cpu.busy_until(); due > now())
      if (auto* next = actor.mailbox().peek();
          next != nullptr && next->content().match_elements<apply::store_result>())
        ready = std::max(ready, due);
  } else if (actor.id() == core.store.id()) {
    ready = std::max(node(number).store_ready, slowed(node(number).slow_store));
  } else if (core.witness_file && actor.id() == core.witness_file.id()) {
    ready = std::max(node(number).disk_ready, slowed(node(number).slow_log));
  }
  return std::max(ready - now(), sim_time{0});
}

void cluster::after_step(node_number number, caf::actor_id actor) {
  trace_.mark(static_cast<std::uint64_t>(now().count()) * 1'000'003 + actor);
  if (number == 0 || !failure_.empty() || !node(number).is_up())
    return;
  auto& node = this->node(number);
  // Nobody else changes what a role knows, or who plays it.
  if (actor == node.core().member.id() || actor == role_actors_[number])
    look_at(node);
  if (actor != node.core().store.id())
    return;
  node.cpu.charge(now());
  if (node.data().quarantine)
    return;
  auto applied = node.data().store->applied();
  if (applied == std::exchange(seen_applied_[number], applied))
    return;
  guard([&] {
    oracle_.applied(node.id(), *node.data().log, applied, node.role().state != nullptr);
    compare_states(node, applied);
  });
  for (auto* users : users_)
    users->applied(number);
}

void cluster::look_at(sim_node& node) {
  auto view = node.role();
  role_actors_[node.number()] = view.actor;
  if (!view.state)
    return;
  if (trace_.keeps_events())
    recorder_.state(
      node.number(),
      {.role = view.role,
       .term = view.state->term(),
       .leader = view.state->leader() == member_id{} ? 0 : number_of(view.state->leader()),
       .commit = view.state->commit_index()});
  guard([&] { oracle_.stepped(node.id(), *view.state, view.role); });
  auto& shown = shown_roles_[node.number()];
  if (shown == view.role)
    return;
  shown = view.role;
  constexpr const char* names[] = {"follows", "asks around", "campaigns", "leads", "learns"};
  trace_.line(now(), [&] {
    return fmt::format("n{} {} in term {}", node.number(),
                       names[static_cast<std::size_t>(view.role)], view.state->term().value);
  });
}

void cluster::compare_states(sim_node& node, entry_id applied) {
  // Reading all of the state costs much; every member that comes by an index of these reads it.
  if (applied.index.value % 8 != 0)
    return;
  auto digest = node.state_digest();
  auto [first, is_new] = digests_.try_emplace(applied.index, digest, node.number());
  if (!is_new && first->second.first != digest)
    throw violation{fmt::format("n{} and n{} hold different states after entry {}",
                                first->second.second, node.number(), show(applied))};
}

bool cluster::is_healthy(node_number number) {
  const auto& node = this->node(number);
  return node.is_up() && !stage_.is_paused(number) && !node.data().quarantine && !node.lacks_tail()
         && node.cpu.per_put <= config_.cpu_per_put
         && now() >= std::max(
              {node.disk_ready, node.applier_ready, node.store_ready, node.slow_store.until});
}

bool cluster::is_healthy(node_number a, node_number b) {
  const auto works = [](const link_weather& link) {
    return !link.cut && link.drop_percent == 0 && link.bytes_per_second == 0
           && link.jitter <= link_weather{}.jitter;
  };
  return works(network_.link(a, b)) && works(network_.link(b, a));
}

bool cluster::is_quorum(const configuration& members,
                        const std::function<bool(member_id)>& takes_part, bool needs_link) {
  const auto voters = raft::electorate_of(members);
  if (raft::is_quorum(voters, takes_part))
    return true;
  const auto holder = witness_.holder_in(members.witness_epoch);
  return std::ranges::any_of(nodes_, [&](const auto& node) {
    return (holder == member_id{} || holder == node->id())
           && (!needs_link || witness_.is_reachable(node->number()))
           && raft::is_quorum(with_lock(voters, node->id()), takes_part);
  });
}

bool cluster::has_corrupt_alarm() const {
  return std::ranges::any_of(nodes_, [](const auto& node) {
    const auto* state = node->is_up() ? node->role().state : nullptr;
    return state != nullptr && state->store().alarms.corrupt;
  });
}

bool cluster::can_decide(member_id lost) {
  std::set<member_id> gone{lost};
  const auto is_damaged = [](const auto& node) {
    return node->rotten || (node->lacks_tail() && node->found().tail.was_synced());
  };
  // Without a damaged member's log, a torn tail cannot be told from an acknowledged write.
  const bool has_damage = std::ranges::any_of(nodes_, is_damaged);
  for (const auto& node : nodes_)
    if (is_damaged(node) || (has_damage && node->lacks_tail()))
      gone.insert(node->id());
  // A removal may be committed after the log of the remaining voter was damaged.
  if (const auto voters = oracle_.members().voters();
      !voters.empty() && std::ranges::includes(gone, voters))
    return false;
  auto can = [&](const configuration& members) {
    return is_quorum(members, [&](member_id id) { return !gone.contains(id); }, false);
  };
  return std::ranges::all_of(nodes_, [&](const auto& node) {
    if ((node->rotten && node->id() != lost) || is_removed(node->id()))
      return true;
    const auto view = node->is_up() ? node->role() : role_view{};
    const auto left = left_with_.find(node->number());
    return view.state ? can(view.state->membership().what)
                      : left == left_with_.end() || can(left->second);
  });
}

std::string cluster::unsettled() {
  const auto& members = oracle_.members();
  if (members.is_joint())
    return "the configuration stays joint";
  if (leader() == 0)
    return "nobody leads";
  std::optional<entry_id> applied;
  std::optional<mvcc::state_digest> digest;
  std::size_t running = 0;
  for (const auto& node : nodes_) {
    if (!node->is_up())
      continue;
    if (!members.contains(node->id()))
      return fmt::format("n{} runs on and is no member", node->number());
    ++running;
    const auto& store = *node->data().store;
    const auto own = store.applied();
    if (node->data().quarantine)
      return fmt::format("n{} does not get another state", node->number());
    if (own.index < oracle_.commit() || own != applied.value_or(own))
      return fmt::format("n{} does not come to the last entry", node->number());
    if (store.digest() != digest.value_or(store.digest()))
      return fmt::format("n{} does not find out that its state differs", node->number());
    applied = own;
    digest = store.digest();
  }
  return running == members.members.size() ? "" : "not all members run";
}

bool cluster::has_leases() const {
  return std::ranges::any_of(nodes_,
                             [](const auto& node) { return node->is_up() && node->has_leases(); });
}

void cluster::judge_settled() {
  guard([&] { oracle_.settled(); });
  for (const auto& node : nodes_)
    if (const auto* state = node->is_up() ? node->role().state : nullptr;
        state && !state->health().verdict().writable)
      report(fmt::format("n{} is still degraded after the faults have ended", node->number()));
  for (auto id : departed_)
    if (!is_removed(id))
      report(fmt::format("member {:x} ended as one that was removed, and was not", id.value));
  for (const auto& node : nodes_)
    for (const auto& other : nodes_)
      if (node->is_up() && other->is_up() && node->number() < other->number()
          && node->state_digest() != other->state_digest())
        report(fmt::format("n{} and n{} hold different states in the end", node->number(),
                           other->number()));
}

} // namespace troupe::sim
