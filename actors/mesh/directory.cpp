#include "actors/mesh/directory.hpp"

#include "actors/mesh/shard_plan.hpp"

#include <algorithm>
#include <array>
#include <google/protobuf/util/json_util.h>
#include <optional>
#include <string_view>

namespace troupe::meshes {

namespace {

constexpr std::array<std::string_view, 4> section_names{"names", "offers", "owners", "processes"};

std::optional<mesh_key> parse_key(std::string_view key) {
  const auto first = key.find('/');
  const auto last = key.rfind('/');
  const auto* section = std::ranges::find(section_names, key.substr(0, first));
  if (first == last || section == section_names.end())
    return std::nullopt;
  return mesh_key{static_cast<mesh_key::section>(section - section_names.begin()),
                  std::string{key.substr(first + 1, last - first - 1)},
                  std::string{key.substr(last + 1)}};
}

troupepb::MeshRecord parse_record(const kv::entry& stored) {
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  troupepb::MeshRecord record;
  if (stored.lease == lease_id{} || !JsonStringToMessage(stored.value, &record, options).ok())
    record.Clear();
  return record;
}

} // namespace

std::vector<mesh_key> directory::apply(const kv::changes& update) {
  std::vector<mesh_key> changed;
  if (update.reset) {
    for (const auto& [key, entry] : std::exchange(entries_, {}))
      changed.push_back(key);
    reset_revision_ = update.revision;
    cluster_ = update.cluster;
  }
  for (const auto& event : update.events) {
    const auto& stored = event.current;
    auto key = parse_key(std::string_view{stored.key}.substr(prefix_.size()));
    if (!key)
      continue;
    if (event.deleted)
      entries_.erase(*key);
    else
      entries_[*key] = {parse_record(stored), stored.lease, stored.create_revision};
    changed.push_back(std::move(*key));
  }
  revision_ = update.revision;
  return changed;
}

const mesh_entry* directory::find(const mesh_key& key) const {
  const auto found = entries_.find(key);
  return found != entries_.end() ? &found->second : nullptr;
}

std::vector<const mesh_entry*> directory::list(mesh_key::section in,
                                               const std::string& name) const {
  std::vector<const mesh_entry*> result;
  for (auto it = entries_.lower_bound({in, name, {}});
       it != entries_.end() && it->first.in == in && it->first.name == name; ++it)
    if (it->second.record.run() != 0)
      result.push_back(&it->second);
  std::ranges::sort(result, {}, [](const mesh_entry* entry) {
    return std::pair{entry->create_revision, entry->record.actor()};
  });
  return result;
}

const mesh_entry* directory::owner_of(const std::string& name, const std::string& entity) const {
  // All owners of a name have the same number of shards.
  auto any = entries_.lower_bound({mesh_key::section::owners, name, {}});
  while (any != entries_.end() && any->second.record.run() == 0)
    ++any;
  if (any == entries_.end())
    return nullptr;
  const auto* owner = find(mesh_key::of_owner(name, shard_of(entity, any->second.record.shards())));
  return owner != nullptr && owner->record.run() != 0 ? owner : nullptr;
}

std::string directory::stored_key(const mesh_key& key) const {
  return prefix_ + std::string{section_names.at(static_cast<std::size_t>(key.in))} + '/' + key.name
         + '/' + key.member;
}

std::string directory::stored_value(const troupepb::MeshRecord& record) {
  std::string json;
  google::protobuf::util::MessageToJsonString(record, &json);
  return json;
}

} // namespace troupe::meshes
