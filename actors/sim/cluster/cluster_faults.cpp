#include "actors/sim/cluster/cluster.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <fmt/format.h>

namespace troupe::sim {

void cluster::power_cut(const fault& what) {
  crash_options options;
  if (what.kept >= 0)
    options.kept_percent = static_cast<unsigned>(what.kept);
  options.flipped_bits = static_cast<unsigned>(what.flips);
  stop(what.node, options, static_cast<std::size_t>(what.lost));
}

void cluster::power_off(node_number number) {
  node(number).in_service = false;
  power_cut({.node = number});
}

void cluster::tear_after(node_number number, std::uint64_t accesses) {
  auto& node = this->node(number);
  node.in_service = false;
  node.may_fail = true;
  node.disk.fail_after(accesses, disk_fault::io_error);
  torn_[number] = {.kind = fault_kind::torn_write, .node = number};
}

void cluster::restore(node_number number) {
  auto& node = this->node(number);
  torn_.erase(number);
  node.disk.fail_after(std::nullopt);
  node.in_service = !is_removed(node.id());
  if (node.in_service && !node.is_up() && failure_.empty())
    start(number);
}

void cluster::pause(node_number number) {
  stage_.pause(number);
  recorder_.paused(number);
}

void cluster::resume(node_number number) {
  stage_.resume(number);
  recorder_.resumed(number);
}

void cluster::for_links(const fault& what, const std::function<void(link_weather&)>& change) {
  for (node_number from = 1; from <= size(); ++from)
    for (node_number to = 1; to <= size(); ++to)
      if (from != to && (what.node == 0 || what.node == from)
          && (what.peer == 0 || what.peer == to))
        change(network_.link(from, to));
}

void cluster::flap(const fault& what, sim_time until) {
  if (healed_)
    return;
  for_links(what, [&](link_weather& link) { link.cut = now() < until && !link.cut; });
  if (now() < until)
    stage_.after(std::chrono::milliseconds{std::max<std::int64_t>(what.amount, 1)},
                 [this, what, until] { flap(what, until); });
}

void cluster::strike_links(const fault& what) {
  auto set = [&](auto member, auto value) {
    for_links(what, [=](link_weather& link) { link.*member = value; });
    stage_.after(what.lasts, [this, what, member] {
      for_links(what, [=](link_weather& link) { link.*member = link_weather{}.*member; });
    });
  };
  auto percent = static_cast<unsigned>(what.amount);
  switch (what.kind) {
  case fault_kind::cut:
    return set(&link_weather::cut, true);
  case fault_kind::drop:
    return set(&link_weather::drop_percent, percent);
  case fault_kind::duplicate:
    return set(&link_weather::duplicate_percent, percent);
  case fault_kind::reorder:
    set(&link_weather::reorders, true);
    [[fallthrough]];
  case fault_kind::delay:
    return set(&link_weather::jitter, sim_time{std::chrono::milliseconds{what.amount}});
  case fault_kind::bandwidth:
    return set(&link_weather::bytes_per_second, static_cast<std::uint64_t>(what.amount) * 1000);
  case fault_kind::flap:
    return flap(what, now() + what.lasts);
  default:
    return;
  }
}

void cluster::strand(const fault& what) {
  auto leader = this->leader();
  if (leader == 0)
    return;
  fault cut{.kind = fault_kind::cut,
            .node = leader,
            .lasts = what.lasts + std::chrono::milliseconds{what.amount}};
  strike_links(cut);
  std::swap(cut.node, cut.peer);
  strike_links(cut);
  pause(leader);
  stage_.after(what.lasts, [this, leader] { resume(leader); });
}

// With a peer it may strike a majority. The cluster then need not recover, but must lose nothing.
void cluster::rot(const fault& what) {
  for (const auto number : {what.node, what.peer}) {
    if (number == 0 || !node(number).is_up() || node(number).rotten
        || (what.peer == 0 && !can_decide(node(number).id()))
        || !node(number).rot(static_cast<std::uint64_t>(what.amount) + number - what.node))
      continue;
    node(number).rotten = node(number).may_fail = true;
    if (what.lasts.count() == 0)
      continue;
    auto cut = what;
    cut.node = number;
    power_cut(cut);
    restart_after(number, what.lasts);
  }
}

void cluster::force(const fault& what) {
  const auto members = oracle_.members();
  auto& survivor = node(what.node);
  const auto holder = witness_.holder_in(members.witness_epoch);
  if (members.is_joint() || members.members.size() != 2 || !members.is_voter(survivor.id())
      || !survivor.is_up() || (holder != member_id{} && holder != survivor.id())
      || witness_.has_swaps_in_flight() || spoiled_)
    return;
  sim_node* peer = nullptr;
  for (const auto& [id, member] : members.members) {
    // The oracle knows one history only, so the survivor must have the newest term too.
    auto* each = number_of(id) == 0 ? nullptr : &node(number_of(id));
    const auto* state = each != nullptr && each->is_up() ? each->role().state : nullptr;
    if (state == nullptr || each->may_fail || state->membership().what != members
        || state->term() > survivor.data().log->state().term)
      return;
    peer = each == &survivor ? peer : each;
  }
  if (peer == nullptr)
    return;
  peer->forced_out = {members.witness_epoch, what.amount == 1 ? what.node : 0};
  stop(peer->number(), std::nullopt, 0);
  restart_after(peer->number(), what.lasts);
  stop(what.node, std::nullopt, 0);
  survivor.is_forced = true;
  start(what.node);
}

bool cluster::may_return(sim_node& node) {
  if (!node.forced_out || !witness_.holder_in(node.forced_out->epoch))
    return true;
  const auto survivor = node.forced_out->survivor;
  return survivor != 0 && this->node(survivor).is_up() && reach_each_other(node.number(), survivor)
         && refuses(this->node(survivor), node.id());
}

void cluster::announce(const fault& what) {
  trace_.line(now(), [&] { return "fault: " + print(what); });
  auto shown = what;
  if (what.kind == fault_kind::strand)
    shown.node = leader();
  recorder_.injected(shown, size());
}

void cluster::inflict(const fault& what) {
  if (what.node == 0 && can_affect_all_machines(what.kind)) {
    for (auto each = what; ++each.node <= size();)
      inflict(each);
    return;
  }
  announce(what);
  if (what.node > size() || what.peer > size())
    return;
  if (affects_witness(what.kind))
    return witness_.inflict(what, [this](const witness_record& record) {
      // A removed member counts as long as it may start.
      return std::ranges::all_of(nodes_, [&](const auto& each) {
        return !each->in_service || each->detects_rollback_to(record);
      });
    });
  if (what.kind == fault_kind::strand)
    return strand(what);
  if (what.node == 0)
    return strike_links(what);
  auto& node = this->node(what.node);
  switch (what.kind) {
  case fault_kind::power_cut:
    power_cut(what);
    return restart_after(what.node, what.lasts);
  case fault_kind::kill:
    stop(what.node, std::nullopt, 0);
    return restart_after(what.node, what.lasts);
  case fault_kind::stop:
    if (!node.is_up())
      return;
    caf::anon_send(node.core().member, begin_stop{});
    return stage_.after(std::chrono::milliseconds{what.amount}, [this, what] {
      stop(what.node, std::nullopt, 0);
      restart_after(what.node, healed_ ? sim_time{0} : what.lasts);
    });
  case fault_kind::torn_write:
    torn_[what.node] = what;
    [[fallthrough]];
  case fault_kind::disk_error:
  case fault_kind::disk_full:
    if (!node.is_up())
      return;
    node.may_fail = true;
    return node.disk.fail_after(static_cast<std::uint64_t>(what.amount),
                                what.kind == fault_kind::disk_full ? disk_fault::disk_full
                                                                   : disk_fault::io_error);
  case fault_kind::lost_volume:
    return lose_volume(what);
  case fault_kind::force:
    return force(what);
  case fault_kind::bit_rot:
    return rot(what);
  case fault_kind::pause:
    pause(what.node);
    return stage_.after(what.lasts, [this, what] { resume(what.node); });
  case fault_kind::stall_disk:
    node.disk_ready = std::max(node.disk_ready, now() + what.lasts);
    return;
  case fault_kind::stall_apply: {
    auto& ready = random_() % 2 == 0 ? node.applier_ready : node.store_ready;
    ready = std::max(ready, now() + what.lasts);
    return;
  }
  case fault_kind::slow_disk:
  case fault_kind::slow_apply: {
    auto& slow = what.kind == fault_kind::slow_disk ? node.slow_log : node.slow_store;
    slow = {std::chrono::milliseconds{what.amount}, std::max(slow.until, now() + what.lasts)};
    return;
  }
  case fault_kind::slow_cpu:
    node.cpu.per_put = std::chrono::milliseconds{what.amount};
    return stage_.after(what.lasts, [this, &node] { node.cpu.per_put = config_.cpu_per_put; });
  case fault_kind::transfer:
    if (auto from = leader(); from != 0)
      caf::anon_send(this->node(from).core().member, transfer_leadership{.to = node.id()});
    return;
  case fault_kind::spoil:
    if (node.is_up() && !node.data().quarantine) {
      spoiled_ = true;
      node.spoil();
    }
    return;
  case fault_kind::clock_jump:
    return node.clock.jump(std::chrono::milliseconds{what.amount});
  case fault_kind::clock_rate:
    node.clock.set_rate(std::max<std::int64_t>(what.amount, 1));
    return stage_.after(what.lasts, [&node] { node.clock.set_rate(node_clock::true_rate); });
  default:
    return strike_links(what);
  }
}

void cluster::heal() {
  trace_.line(now(), [] { return "everything heals"; });
  recorder_.healed();
  healed_ = true;
  network_.heal();
  witness_.heal();
  torn_.clear();
  for (auto& node : nodes_) {
    node->clock.set_rate(node_clock::true_rate);
    node->disk_ready = node->applier_ready = node->store_ready = now();
    node->slow_log = node->slow_store = {};
    node->cpu.per_put = config_.cpu_per_put;
    node->disk.fail_after(std::nullopt);
    resume(node->number());
    // Whose log has rotted is to notice.
    if (node->rotten)
      stop(node->number(), std::nullopt, 0);
    if (node->in_service && !node->is_up() && failure_.empty())
      start(node->number());
  }
}

} // namespace troupe::sim
