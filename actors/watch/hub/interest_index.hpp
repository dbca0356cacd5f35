#pragma once

#include "actors/watch/events/packed_interest.hpp"
#include "actors/watch/hub/range_tree.hpp"
#include "storage/mvcc/event.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>
#include <vector>

namespace troupe::watch {

/// Everybody who wants to hear the same. The numbers are small and used again.
using group_id = std::uint32_t;

inline constexpr group_id no_group = 0xffffffff;

/// Which groups a change concerns. Interests in one key are found by hash, the others in a tree of
/// their ranges: O(log n) and what is found.
class interest_index {
public:
  interest_index() = default;
  interest_index(const interest_index&) = delete;
  interest_index& operator=(const interest_index&) = delete;

  /// The group of this interest, made if there is none.
  group_id group_of(const packed_interest& interest);

  /// Forgets a group. @pre group_of() has made it, and it was not forgotten since.
  void forget(group_id group);

  /// Whether its members want to know what was there before.
  bool wants_previous(group_id group) const {
    return groups_[group].interest.previous();
  }

  /// Adds to `found` every group that wants to hear of such a change; in the same order for the
  /// same history of calls.
  void find(std::string_view key, mvcc::event::type kind, std::vector<group_id>& found) const;

  /// Groups there are.
  std::size_t size() const {
    return size_;
  }

private:
  /// The groups of one bucket or one range form a chain, and so do the free numbers.
  struct group {
    [[no_unique_address]] packed_interest interest;
    bool is_used = false;
    group_id next = no_group;
  };

  std::size_t bucket_of(std::string_view key) const;
  /// Adds a range to the tree if it is new.
  group_id& chain_of(const packed_interest& interest);
  group_id new_group();
  void add_buckets();

  /// The chains of single keys, by hash. Its size is a power of two, and at least `groups_.size()`.
  std::vector<group_id> buckets_{no_group};
  range_tree ranges_;
  std::deque<group> groups_;
  group_id free_ = no_group;
  std::size_t size_ = 0;
};

} // namespace troupe::watch
