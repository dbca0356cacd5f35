#include "test/storage/store_model.hpp"

#include <algorithm>

namespace troupe::mvcc {

std::vector<const key_value*> store_model::find(const key_range& range,
                                                std::int64_t revision) const {
  std::vector<const key_value*> found;
  for (auto key = changes_.lower_bound(range.begin);
       key != changes_.end() && range.contains(key->first); ++key) {
    const auto later = std::ranges::partition_point(
      key->second, [&](std::size_t position) { return events_[position].at.main <= revision; });
    if (later != key->second.begin() && events_[later[-1]].kind == event::type::put)
      found.push_back(&events_[later[-1]].kv);
  }
  return found;
}

std::vector<key_value> store_model::visit(const key_range& range, std::int64_t revision) const {
  std::vector<key_value> found;
  for (const auto* kv : find(range, revision))
    found.push_back(*kv);
  return found;
}

std::map<std::string, key_value> store_model::at(std::int64_t revision) const {
  std::map<std::string, key_value> found;
  for (const auto* kv : find({}, revision))
    found[kv->key] = *kv;
  return found;
}

std::span<const event> store_model::events(std::int64_t first, std::int64_t last) const {
  const auto revision_of = [](const event& e) { return e.at.main; };
  const auto begin = std::ranges::lower_bound(events_, first, {}, revision_of);
  return {begin, std::ranges::upper_bound(begin, events_.end(), last, {}, revision_of)};
}

void store_model::put(const std::string& key, const std::string& value, lease_id lease) {
  key_value kv{.key = key, .value = value, .version = 1, .lease = lease};
  for (const auto* old : find(key_range::of(key, {}), revision())) {
    kv.create_revision = old->create_revision;
    kv.version += old->version;
  }
  add(event::type::put, std::move(kv));
}

std::vector<key_value> store_model::delete_range(const key_range& range) {
  auto gone = visit(range, revision());
  for (const auto& kv : gone)
    add(event::type::deletion, {.key = kv.key});
  return gone;
}

void store_model::roll_back(std::int64_t last) {
  for (; revision() > last; events_.pop_back())
    changes_[events_.back().kv.key].pop_back();
}

void store_model::add(event::type kind, key_value kv) {
  kv.mod_revision = revision() + (subs_ == 0 ? 1 : 0);
  if (kv.version == 1)
    kv.create_revision = kv.mod_revision;
  changes_[kv.key].push_back(events_.size());
  events_.push_back({kind, {kv.mod_revision, subs_++}, std::move(kv)});
}

std::string describe(const key_value& kv) {
  return kv.key + "=" + kv.value + " c" + std::to_string(kv.create_revision) + " m"
         + std::to_string(kv.mod_revision) + " v" + std::to_string(kv.version) + " l"
         + std::to_string(kv.lease.value);
}

std::string describe(const event& e) {
  return std::to_string(e.at.main) + "." + std::to_string(e.at.sub)
         + (e.kind == event::type::put ? " put " : " delete ") + describe(e.kv);
}

} // namespace troupe::mvcc
