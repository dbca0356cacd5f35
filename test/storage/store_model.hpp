#pragma once

#include "storage/mvcc/event.hpp"
#include "storage/mvcc/key_range.hpp"

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace troupe::mvcc {

/// The MVCC store in the simplest way that can be right: the list of all changes.
class store_model {
public:
  std::int64_t revision() const {
    return events_.empty() ? 1 : events_.back().at.main;
  }

  std::int64_t compacted = -1;

  /// The keys of `range` that exist at `revision`. Valid until the next change.
  std::vector<const key_value*> find(const key_range& range, std::int64_t revision) const;

  /// Copies of them.
  std::vector<key_value> visit(const key_range& range, std::int64_t revision) const;
  std::map<std::string, key_value> at(std::int64_t revision) const;

  /// The changes with first <= revision <= last. Valid until the next change.
  std::span<const event> events(std::int64_t first, std::int64_t last) const;

  // A transaction: begin, then changes; the first one takes the next revision.
  void begin() {
    subs_ = 0;
  }

  void put(const std::string& key, const std::string& value, lease_id lease);
  std::vector<key_value> delete_range(const key_range& range);

  /// Drops the changes after `last`.
  void roll_back(std::int64_t last);

private:
  void add(event::type kind, key_value kv);

  std::vector<event> events_;
  /// The positions of each key's changes in `events_`.
  std::map<std::string, std::vector<std::size_t>> changes_;
  std::int64_t subs_ = 0;
};

std::string describe(const key_value& kv);
std::string describe(const event& e);

} // namespace troupe::mvcc
