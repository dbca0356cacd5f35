#include "actors/sim/cluster/sim_witness.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::sim {

void sim_witness::send(node_number from, member_id sender, const witness_request& request,
                       const responder& respond) {
  const unsigned swaps = request.next ? 1 : 0;
  for (const auto arrival : network_.send(from, own_number, stage_.now(), true)) {
    swaps_in_flight_ += swaps;
    stage_.at(arrival, [=, this, restores = restores_] {
      swaps_in_flight_ -= swaps;
      // A restore restarts the server, which closes its connections.
      const auto response = stage_.now() < down_until_ || restores != restores_
                              ? witness_response{.id = request.id, .error = "connection refused"}
                              : execute(from, sender, request);
      for (const auto back : network_.send(own_number, from, stage_.now(), true))
        stage_.at(back, [=] { respond(response); });
    });
  }
}

witness_response sim_witness::execute(node_number from, member_id sender, witness_request request) {
  witness_response response{
    .id = request.id, .location = location_, .value = plant(sender, request)};
  const auto& next = request.next;
  if (next && (request.expected ? response.value == encode(*request.expected) : !response.value)
      && (!next->is_bound()
          || (next->created == key_.created && next->generation == key_.version + 1))) {
    put(encode(*next));
    response.swapped = true;
    response.value = key_.value;
    // A swap on a copy grants nothing.
    if (next->location == location_)
      on_write(from, history_.emplace_back(*next));
  }
  response.created = key_.created;
  response.version = key_.version;
  response.position.revision = revision_;
  last_read_[sender] = {response.value, key_.created, key_.version};
  return response;
}

void sim_witness::put(std::string value) {
  ++revision_;
  key_ = {std::move(value), key_.value ? key_.created : ++keys_created_, key_.version + 1};
}

std::optional<std::string> sim_witness::plant(member_id sender, witness_request& request) {
  if (bug_ == planted_bug::recreate_record && !key_.value)
    key_ = last_read_[sender];
  const auto record = decode_witness_record(key_.value.value_or(""));
  if (!record)
    return key_.value;
  auto released = *record;
  released.holder = {};
  if (bug_ == planted_bug::stale_takes_lock && record->holder != sender)
    return encode(released);
  ++released.generation;
  if (bug_ == planted_bug::release_early && record->holder == sender && !request.next)
    request = {.id = request.id, .expected = record, .next = released};
  return key_.value;
}

void sim_witness::inflict(const fault& what, const record_filter& may_restore) {
  switch (what.kind) {
  case fault_kind::witness_down:
    down_until_ = std::max(down_until_, stage_.now() + what.lasts);
    break;
  case fault_kind::witness_delete:
    key_ = {};
    break;
  case fault_kind::witness_foreign: {
    // It would be a free lock, but for one of the two ids.
    auto other = history_.empty() ? witness_record{} : history_.back();
    ++(what.amount == 0 ? other.cluster.value : other.bootstrap.value);
    ++other.generation;
    other.holder = {};
    put(foreign_value_ = what.amount < 2 ? encode(other) : "not a record");
    stage_.after(what.lasts, [this] { delete_foreign_value(); });
    break;
  }
  case fault_kind::witness_copy:
    ++location_;
    roll_back(what, [](const witness_record&) { return true; });
    break;
  case fault_kind::witness_restore:
    restores_ += roll_back(what, may_restore) ? 1 : 0;
    break;
  case fault_kind::witness_rewrite:
    rewrite(what);
    break;
  default:
    strike_links(what, true);
    stage_.after(what.lasts, [this, what] { strike_links(what, false); });
  }
}

void sim_witness::strike_links(const fault& what, bool is_active) {
  const auto strike = [&](link_weather& link) {
    link.reorders = true;
    if (what.kind == fault_kind::witness_cut)
      link.cut = is_active;
    else
      link.jitter = is_active ? std::chrono::milliseconds{what.amount} : link_weather{}.jitter;
  };
  const bool strikes_all = what.node == 0 && what.peer == 0;
  for (node_number number = 1; number <= machines_; ++number) {
    if (strikes_all || number == what.node)
      strike(network_.link(number, own_number));
    if (strikes_all || number == what.peer)
      strike(network_.link(own_number, number));
  }
}

bool sim_witness::roll_back(const fault& what, const record_filter& qualifies) {
  std::vector<witness_record> backups;
  std::copy_if(history_.rbegin(), history_.rend(), std::back_inserter(backups), qualifies);
  if (backups.empty())
    return false;
  const auto& old = backups[static_cast<std::size_t>(what.amount) % backups.size()];
  key_ = {encode(old), old.is_bound() ? old.created : ++keys_created_, old.generation};
  revision_ = 1;
  return true;
}

void sim_witness::rewrite(const fault& what) {
  if (history_.empty())
    return;
  const auto old = history_.rbegin()[what.amount % std::ssize(history_)];
  // After a restore, the version could match by chance.
  if (old.is_bound() && (old.created != key_.created || old.generation != key_.version + 1))
    put(encode(old));
}

void sim_witness::delete_foreign_value() {
  if (key_.value == foreign_value_)
    key_ = {};
}

void sim_witness::heal() {
  network_.heal();
  down_until_ = {};
  delete_foreign_value();
}

bool sim_witness::is_reachable(node_number from) {
  const auto works = [](const link_weather& link) {
    return !link.cut && link.jitter <= link_weather{}.jitter;
  };
  return stage_.now() >= down_until_ && works(network_.link(from, own_number))
         && works(network_.link(own_number, from));
}

std::optional<member_id> sim_witness::holder_in(entry_id epoch) const {
  if (history_.empty() || history_.back().epoch != epoch || history_.back().location != location_
      || key_.value != encode(history_.back())
      || (history_.back().is_bound()
          && (history_.back().created != key_.created
              || history_.back().generation != key_.version)))
    return std::nullopt;
  return history_.back().holder;
}

} // namespace troupe::sim
