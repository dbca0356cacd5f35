#include "actors/mesh/service_table.hpp"

#include "actors/mesh/reminder_key.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>
#include <vector>

namespace troupe::meshes {

service_table::service_table(router_context& context, registrar& keys, incoming_calls& calls)
    : context_{context}, registrar_{keys}, calls_{calls},
      supervisor_{context, calls, [this](const std::string& name) {
                    // Many shards stop together, and one update handles them all.
                    auto& of = services_.at(name);
                    if (!std::exchange(of.is_update_scheduled, true))
                      context_.after({}, [this, &of] { update(of); });
                  }} {}

mesh_key service_table::offer_key(const std::string& name) const {
  return {mesh_key::section::offers, name, std::to_string(context_.run)};
}

void service_table::offer(const offer_service& request) {
  auto record = context_.own_record();
  record.set_shards(request.options.shards);
  const auto [added, is_new] = services_.try_emplace(request.name, service{request, record});
  if (!is_new)
    return context_.log(true, fmt::format("ignoring a second offer to host {:?}", request.name));
  if (std::ranges::any_of(request.interface->signatures, is_reminder))
    added->second.reminders = std::make_unique<reminder_sender>(context_, request.name);
  if (is_open_)
    store_offer(added->second);
}

void service_table::open() {
  is_open_ = true;
  for (const auto& [name, of] : services_)
    store_offer(of);
}

void service_table::store_offer(const service& of) {
  auto record = of.record;
  record.set_reminders(of.reminders != nullptr);
  registrar_.want(offer_key(of.offered.name), record);
}

std::vector<service_status> service_table::status() const {
  std::vector<service_status> result;
  for (const auto& [name, of] : services_) {
    auto& counts = result.emplace_back(service_status{name});
    for (const auto& [number, shard] : of.shards) {
      counts.shards += shard->state == hosted_shard::phase::running ? 1 : 0;
      counts.actors += shard->actors.size();
    }
  }
  return result;
}

std::size_t service_table::overdue_reminders() const {
  std::size_t count = 0;
  for (const auto& [name, of] : services_)
    count += of.reminders ? of.reminders->overdue() : 0;
  return count;
}

void service_table::for_each_reminder_sender(const std::function<void(reminder_sender&)>& action) {
  for (const auto& [name, of] : services_)
    if (of.reminders)
      action(*of.reminders);
}

void service_table::serve(link_id link, const frame& request) {
  const auto found = services_.find(request.service());
  if (found == services_.end())
    return calls_.ask_to_retry(link, request);
  const auto& of = found->second;
  const bool is_singleton = of.record.shards() == 0;
  const auto shard = of.shards.find(shard_of(request.entity(), of.record.shards()));
  // The process at the owner's address may belong to another mesh.
  if (request.run() != context_.run || shard == of.shards.end())
    calls_.ask_to_retry(link, request);
  else if (is_singleton != request.entity().empty())
    calls_.refuse(link, request, kv::error_code::wrong_interface,
                  is_singleton ? "it is a singleton" : "it has entities, and is not a singleton");
  else
    supervisor_.serve(shard->second, of.offered, link, request);
}

void service_table::on_changed(const std::optional<std::string>& name) {
  if (!name)
    for (auto& [each, of] : services_)
      update(of);
  else if (const auto found = services_.find(*name); found != services_.end())
    update(found->second);
}

void service_table::withdraw() {
  is_withdrawn_ = true;
  for (auto& [name, of] : services_) {
    registrar_.drop(offer_key(name));
    update(of);
  }
}

void service_table::discard() {
  for (const auto& [name, of] : services_)
    for (const auto& [number, shard] : of.shards)
      supervisor_.discard(shard, "its process has left the mesh");
}

shard_owners service_table::plan(service& of) {
  const auto& keys = context_.keys;
  const auto& name = of.offered.name;
  shard_owners current(std::max(of.record.shards(), 1U));
  for (std::uint32_t number = 0; number < current.size(); ++number)
    if (const auto* owner = keys.find(mesh_key::of_owner(name, number));
        owner != nullptr && owner->has_lease())
      current[number] = owner->lease;
  // With two numbers of shards, an entity would have two owners. So only the oldest offers that
  // agree count, and only after the owners with another number have gone.
  const auto differs = [&](const mesh_entry* other) {
    return other->record.shards() != of.record.shards();
  };
  const auto offers = keys.list(mesh_key::section::offers, name);
  const auto conflict = std::ranges::find_if(offers, differs);
  if (!std::exchange(of.has_reported_conflict, conflict != offers.end())
      && conflict != offers.end())
    context_.log(true, fmt::format("{:?} has {} shards here and {} at {} (0 is a singleton); only "
                                   "the oldest processes that agree host it",
                                   name, of.record.shards(), (*conflict)->record.shards(),
                                   (*conflict)->record.address()));
  std::vector<lease_id> processes;
  if (!is_withdrawn_ && std::ranges::none_of(keys.list(mesh_key::section::owners, name), differs))
    std::ranges::transform(offers.begin(), conflict, std::back_inserter(processes),
                           &mesh_entry::lease);
  return plan_shards(processes, current);
}

void service_table::update(service& of) {
  of.is_update_scheduled = false;
  const auto planned = plan(of);
  std::vector<std::uint32_t> started;
  for (std::uint32_t number = 0; number < planned.size(); ++number)
    if (update_shard(of, number, registrar_.is_own(planned[number].value_or(lease_id{}))))
      started.push_back(number);
  if (of.reminders) {
    const auto offers = context_.keys.list(mesh_key::section::offers, of.offered.name);
    const auto oldest = std::ranges::find_if(
      offers, [](const mesh_entry* offer) { return offer->record.reminders(); });
    of.reminders->set_active(!is_withdrawn_ && oldest != offers.end() && registrar_.owns(*oldest));
  }
  if (!started.empty())
    context_.log(false, of.record.shards() == 0
                          ? fmt::format("started the singleton {:?}", of.offered.name)
                          : fmt::format("took the shards {} of {:?}", started, of.offered.name));
}

bool service_table::update_shard(service& of, std::uint32_t number, bool is_assigned) {
  const auto key = mesh_key::of_owner(of.offered.name, number);
  const auto* lock = context_.keys.find(key);
  const auto token = registrar_.owns(lock) ? lock->create_revision : 0;
  // The actors of an older key may know a history that a restore has discarded, and the key itself
  // may be one that the restore has brought back. So it is released, and taken with a new token.
  const bool is_outdated = token != 0 && token <= context_.keys.reset_revision();
  is_assigned = is_assigned && !is_outdated;
  auto shard = of.shards.contains(number) ? of.shards.at(number) : nullptr;
  if (shard && shard->token != token && shard->state == hosted_shard::phase::stopped) {
    shard = nullptr;
    shards_ -= of.shards.erase(number);
  }
  const bool is_new = !shard && token != 0;
  if (is_new) {
    const auto stored = context_.keys.stored_key(key);
    const auto created = kv::create_revision(stored);
    auto guard = context_.fencing ? created == token : created > -1;
    guard.cluster = context_.fencing ? context_.keys.cluster() : cluster_id{};
    shard = of.shards[number] = std::make_shared<hosted_shard>(
      hosted_shard{context_.inbox, of.offered.name, stored, token, guard, context_.now(),
                   of.reminders ? of.reminders->prefix() : "", lock->lease});
    ++shards_;
  }
  if (shard && shard->token != token)
    supervisor_.kill(shard, "its process has lost its lease or the shard's key");
  else if (shard && is_outdated)
    supervisor_.kill(shard, "the store may have been restored");
  else if (shard && !is_assigned)
    supervisor_.drain(shard);
  else if (is_new)
    supervisor_.start(shard, of.offered);

  if (shard ? token != 0 && shard->state != hosted_shard::phase::stopped : is_assigned)
    registrar_.want(key, of.record);
  else
    registrar_.drop(key);
  return is_new && is_assigned;
}

} // namespace troupe::meshes
