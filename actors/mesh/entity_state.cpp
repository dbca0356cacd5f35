#include "actors/mesh/entity_state.hpp"

#include "actors/mesh/reminder_key.hpp"
#include "actors/mesh/state_saver.hpp"

#include <fmt/format.h>
#include <xxhash.h>

namespace troupe::meshes {

namespace {

/// With the 90 that the next message may set, a commit stays below the default of --max-txn-ops.
constexpr std::size_t max_changed_reminders = 30;

} // namespace

entity_state::digest entity_state::digest_of(const std::string& bytes) {
  const auto hash = XXH3_128bits(bytes.data(), bytes.size());
  return {hash.low64, hash.high64};
}

std::string entity_state::encode() const {
  reminder_times times;
  for (const auto& [name, each] : reminders_)
    times.emplace_hint(times.end(), name, each.due.time_since_epoch().count());
  return write_stored(times, type_, value_.get(), unknown_);
}

void entity_state::load(const std::optional<kv::entry>& stored) {
  if (stored)
    for (const auto& [name, due] : read_stored(stored->value, type_, value_.get(), unknown_))
      reminders_[name] = {reminder::time{std::chrono::milliseconds{due}}};
  // Not of the stored bytes, so that a read does not store the defaults of new fields.
  saved_ = digest_of(encode());
  is_loaded = true;
}

void entity_state::touch() {
  if (!std::exchange(is_touched_, true))
    owner_.shard->inbox->post([to = saver, id = actor_id] { to->on_touched(id); });
}

void entity_state::set_reminder(const std::string& name, std::optional<reminder::time> due) {
  const auto previous = reminders_.extract(name);
  if (previous || due)
    changed_reminders_.try_emplace(name,
                                   previous ? std::optional{previous.mapped().due} : std::nullopt);
  if (due)
    reminders_[name] = {*due};
  touch();
}

void entity_state::erase() {
  for (const auto& [name, each] : std::exchange(reminders_, {}))
    changed_reminders_.try_emplace(name, each.due);
  unknown_ = {};
  erased_ = digest_of(encode());
  touch();
}

bool entity_state::begin_reminder(const reminder& due, std::shared_ptr<const delivery> request) {
  const auto found = reminders_.find(due.name);
  if (found == reminders_.end() || found->second.due != due.due
      || (found->second.request && found->second.request->has_succeeded))
    return false;
  found->second.request = std::move(request);
  return true;
}

void entity_state::send_snapshot_if_due() {
  if (!is_snapshot_wanted.exchange(false) && changed_reminders_.size() < max_changed_reminders)
    return;
  is_touched_ = false;
  owner_.shard->inbox->post(
    [to = saver, id = actor_id, taken = std::make_shared<state_snapshot>(take_snapshot())] {
      to->on_snapshot(id, std::move(*taken));
    });
}

state_snapshot entity_state::take_snapshot() {
  // Their sender deletes the keys.
  std::erase_if(reminders_, [](const auto& each) {
    return each.second.request && each.second.request->has_succeeded;
  });
  auto bytes = encode();
  if (bytes.size() > max_bytes)
    return {.failure = kv::error{
              kv::error_code::too_large,
              fmt::format("the state has {} bytes, and the limit is {}", bytes.size(), max_bytes)}};
  state_snapshot snapshot;
  const auto current = digest_of(bytes);
  if (std::exchange(erased_, std::nullopt) == current) {
    snapshot.operations.emplace_back(kv::erase{key});
  } else if (current != saved_) {
    snapshot.bytes = bytes.size();
    snapshot.operations.emplace_back(kv::put{key, std::move(bytes)});
  }
  saved_ = current;
  add_reminder_keys(snapshot);
  return snapshot;
}

void entity_state::add_reminder_keys(state_snapshot& snapshot) {
  const auto key_of = [this](const std::string& name, reminder::time due) {
    return reminder_key(owner_.shard->reminders, due, owner_.id, name);
  };
  std::vector<kv::erase> outdated;
  for (const auto& [name, before] : std::exchange(changed_reminders_, {})) {
    const auto now = reminders_.find(name);
    if (now != reminders_.end())
      snapshot.operations.emplace_back(kv::put{key_of(name, now->second.due)});
    if (before && (now == reminders_.end() || now->second.due != *before))
      outdated.push_back({key_of(name, *before)});
  }
  // A key that stays only wakes the actor, which then ignores it.
  for (auto& each : outdated)
    if (snapshot.operations.size() < 3 * max_changed_reminders)
      snapshot.operations.emplace_back(std::move(each));
}

} // namespace troupe::meshes
