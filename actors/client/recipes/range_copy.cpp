#include "actors/client/recipes/range_copy.hpp"

#include <algorithm>
#include <utility>

namespace troupe::clients {

range_copy::position range_copy::append(mvcc::key_value kv) {
  const auto size = footprint(kv.key.size() + kv.value.size());
  bytes_ += size;
  current_bytes_ += kv.version == 0 ? 0 : size;
  const auto key = keys_.try_emplace(keys_.end(), std::move(kv.key));
  if (!key->second.empty() && key->second.back().version != 0)
    current_bytes_ -= footprint(key->first.size() + key->second.back().value.size());
  key->second.push_back(
    {std::move(kv.value), kv.create_revision, kv.mod_revision, kv.version, kv.lease});
  return {key, std::prev(key->second.end())};
}

void range_copy::load(mvcc::key_value kv) {
  append(std::move(kv));
}

void range_copy::apply(mvcc::event event) {
  if (event.kv.mod_revision <= revision_)
    return;
  if (event.kind == mvcc::event::type::deletion)
    event.kv = {.key = std::move(event.kv.key), .mod_revision = event.kv.mod_revision};
  events_.push_back(append(std::move(event.kv)));
}

void range_copy::advance(std::int64_t through) {
  revision_ = std::max(revision_, through);
}

void range_copy::compact(std::int64_t floor) {
  for (; !events_.empty() && events_.front().version->mod_revision <= floor; events_.pop_front()) {
    const auto [key, version] = events_.front();
    oldest_ = version->mod_revision;
    auto& versions = key->second;
    const auto first_kept = version->version == 0 ? std::next(version) : version;
    for (; versions.begin() != first_kept; versions.pop_front())
      bytes_ -= footprint(key->first.size() + versions.front().value.size());
    if (versions.empty())
      keys_.erase(key);
  }
}

bool range_copy::shrink_to(std::size_t max_bytes) {
  while (bytes_ > max_bytes && !events_.empty())
    compact(events_.front().version->mod_revision);
  return bytes_ <= max_bytes;
}

std::int64_t range_copy::replay(
  std::int64_t after, std::size_t max_bytes,
  const std::function<void(const mvcc::key_value_view&, const mvcc::key_value_view*)>& show) const {
  auto next = std::ranges::upper_bound(events_, after, {},
                                       [](const position& x) { return x.version->mod_revision; });
  for (std::size_t shown = 0; next != events_.end(); ++next) {
    const auto& [key, versions] = *next->key;
    const auto current = next->version->view(key);
    if (shown >= max_bytes && current.mod_revision > after)
      return after;
    const auto previous = next->version == versions.begin() ? mvcc::key_value_view{}
                                                            : std::prev(next->version)->view(key);
    show(current, previous.version == 0 ? nullptr : &previous);
    shown += footprint(key.size() + current.value.size() + previous.value.size());
    after = current.mod_revision;
  }
  return revision_;
}

errc range_copy::get(std::string_view key, std::int64_t at,
                     std::optional<mvcc::key_value>& found) const {
  found.reset();
  const std::string name{key};
  return visit({name, name + '\0'}, at, [&](const mvcc::key_value_view& kv) {
    found = {name,    std::string{kv.value}, kv.create_revision, kv.mod_revision, kv.version,
             kv.lease};
    return false;
  });
}

errc range_copy::visit(const mvcc::key_range& range, std::int64_t at,
                       const std::function<bool(const mvcc::key_value_view&)>& show) const {
  if (const auto error = check(at); error != errc::none || range.empty())
    return error;
  const auto end = range.end ? keys_.lower_bound(*range.end) : keys_.end();
  for (auto next = keys_.lower_bound(range.begin); next != end; ++next) {
    const auto& [key, versions] = *next;
    const auto found = std::find_if(versions.rbegin(), versions.rend(),
                                    [at](const key_version& x) { return x.mod_revision <= at; });
    if (found != versions.rend() && found->version != 0 && !show(found->view(key)))
      break;
  }
  return errc::none;
}

errc range_copy::count(const mvcc::key_range& range, std::int64_t at, std::int64_t& keys) const {
  keys = 0;
  return visit(range, at, [&](const mvcc::key_value_view&) {
    ++keys;
    return true;
  });
}

} // namespace troupe::clients
