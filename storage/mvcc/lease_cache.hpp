#pragma once

#include "messages/ids.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace troupe::mvcc {

/// What the store knows by heart of the leases that were added since it was opened, as long as they
/// have one key at most: all that is needed to end them. These are the leases that end by the
/// hundred thousand; for one with many keys a search in the engine counts for little. The writer's
/// own; it holds what the open batch has made of a lease.
///
/// What does not fit the budget is not kept, and what was not kept once does not come back. A
/// change of a lease that is not kept has no effect here.
class lease_cache {
public:
  struct lease {
    std::string record;
    /// Empty: none is attached.
    std::string key;
  };

  explicit lease_cache(std::size_t budget_bytes) : budget_(budget_bytes) {}

  /// Null if it is not kept, which says nothing about the lease. Valid until the next change.
  const lease* find(lease_id id) const;

  /// @pre no key is attached to it.
  void add(lease_id id, std::string_view record);

  void replace_record(lease_id id, std::string_view record);

  /// @pre the key is not empty, and not attached yet.
  void attach(lease_id id, std::string_view key);

  /// Of the key that it has.
  void detach(lease_id id);

  void forget(lease_id id);

  std::size_t bytes() const {
    return bytes_;
  }

private:
  /// Ordered: leases that end together have neighbouring ids, as a rule.
  using table = std::map<lease_id, lease>;

  static std::size_t cost(const lease& of);
  void assign(table::iterator kept, std::string lease::*part, std::string_view bytes);
  void forget(table::iterator kept);

  const std::size_t budget_;
  std::size_t bytes_ = 0;
  table leases_;
};

} // namespace troupe::mvcc
