#include "actors/watch/hub/interest_index.hpp"

#include "messages/ensure.hpp"

#include <functional>
#include <utility>

namespace troupe::watch {

std::size_t interest_index::bucket_of(std::string_view key) const {
  return std::hash<std::string_view>{}(key) & (buckets_.size() - 1);
}

group_id& interest_index::chain_of(const packed_interest& interest) {
  return interest.is_single_key() ? buckets_[bucket_of(interest.first_key())]
                                  : ranges_.find_or_add(interest.unpack().keys, no_group)->value;
}

group_id interest_index::new_group() {
  ++size_;
  if (free_ == no_group) {
    ensure(groups_.size() < no_group, "a watch group id is available");
    groups_.emplace_back();
    return static_cast<group_id>(groups_.size() - 1);
  }
  const auto id = free_;
  free_ = groups_[id].next;
  return id;
}

void interest_index::add_buckets() {
  buckets_.assign(2 * buckets_.size(), no_group);
  group_id id = 0;
  for (auto& each : groups_) {
    if (each.interest.is_single_key())
      each.next = std::exchange(chain_of(each.interest), id);
    ++id;
  }
}

group_id interest_index::group_of(const packed_interest& interest) {
  if (groups_.size() == buckets_.size())
    add_buckets();
  auto& head = chain_of(interest);
  for (auto id = head; id != no_group; id = groups_[id].next)
    if (const auto& known = groups_[id].interest;
        known.first_key() == interest.first_key() && known.puts() == interest.puts()
        && known.deletions() == interest.deletions() && known.previous() == interest.previous())
      return id;
  const auto id = new_group();
  groups_[id] = {.interest = interest, .is_used = true, .next = std::exchange(head, id)};
  return id;
}

void interest_index::forget(group_id id) {
  const auto gone = groups_[id];
  ensure(gone.is_used, "the group exists");
  auto& head = chain_of(gone.interest);
  auto* link = &head;
  while (*link != id)
    link = &groups_[*link].next;
  *link = gone.next;
  if (head == no_group && !gone.interest.is_single_key())
    ranges_.erase(ranges_.find_or_add(gone.interest.unpack().keys, no_group));
  groups_[id] = {.interest = {}, .next = std::exchange(free_, id)};
  --size_;
}

void interest_index::find(std::string_view key, mvcc::event::type kind,
                          std::vector<group_id>& found) const {
  const auto collect = [&](group_id chain) {
    for (auto id = chain; id != no_group; id = groups_[id].next)
      if (const auto& wanted = groups_[id].interest;
          (kind == mvcc::event::type::put ? wanted.puts() : wanted.deletions())
          && (!wanted.is_single_key() || wanted.first_key() == key))
        found.push_back(id);
  };
  collect(buckets_[bucket_of(key)]);
  ranges_.stab(key, collect);
}

} // namespace troupe::watch
