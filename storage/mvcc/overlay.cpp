#include "storage/mvcc/overlay.hpp"

#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>

namespace troupe::mvcc {

namespace {

constexpr std::size_t most_reserved = 256;

} // namespace

std::size_t overlay::add(event e, bool existed) {
  ensure(events_.empty() || events_.back().at < e.at, "events come in the order of revisions");
  const auto at = e.at;
  events_.push_back(std::move(e));
  notes_.push_back({existed});
  // The first event of a revision replaces none, and needs no search.
  if (at.sub == 0)
    return none;
  sorted();
  const auto earlier = previous_.back();
  if (earlier == none || events_[earlier].at.main != at.main)
    return none;
  notes_[earlier].replaced = true;
  return earlier;
}

const overlay::keys& overlay::sorted() const {
  for (auto index = previous_.size(); index < events_.size(); ++index) {
    const auto [key, is_new] = keys_.insert({index, index, notes_[index].existed});
    previous_.push_back(is_new ? none : std::exchange(key->latest, index));
  }
  return keys_;
}

const overlay::touched* overlay::find(std::string_view key) const {
  const auto found = sorted().find(key);
  return found == keys_.end() ? nullptr : &*found;
}

const event* overlay::as_of(const touched& t, std::int64_t revision) const {
  for (auto index = t.latest; index != none; index = previous_[index])
    if (events_[index].at.main <= revision)
      return &events_[index];
  return nullptr;
}

overlay::keys::const_iterator overlay::begin(const key_range& range) const {
  return sorted().lower_bound(std::string_view{range.begin});
}

overlay::keys::const_iterator overlay::end(const key_range& range) const {
  if (range.empty())
    return begin(range);
  return range.end ? sorted().lower_bound(std::string_view{*range.end}) : sorted().end();
}

std::vector<event> overlay::take() {
  keys_.clear();
  notes_.clear();
  previous_.clear();
  auto taken = std::exchange(events_, {});
  // The next batch is about as large, as a rule.
  events_.reserve(std::min(taken.size(), most_reserved));
  return taken;
}

} // namespace troupe::mvcc
