#pragma once

#include "storage/mvcc/event.hpp"

#include <cstddef>
#include <string>
#include <unordered_map>

namespace troupe::watch {

/// Caches the last put of each key with a small value, as the `prev_kv` of its next event. Reading
/// that from the store costs much more. An entry may be outdated, so check its version.
class recent_puts {
public:
  /// Returns null if there is none.
  const mvcc::event* find(const std::string& key) const {
    const auto found = by_key_.find(key);
    return found == by_key_.end() ? nullptr : &found->second;
  }

  /// Replaces the entry of the event's key. A deletion or a large value only removes it.
  void add(const mvcc::event& change) {
    constexpr std::size_t max_value_bytes = 1024;
    if (change.kind == mvcc::event::type::put && change.kv.value.size() <= max_value_bytes) {
      const auto [entry, is_new] = by_key_.try_emplace(change.kv.key);
      bytes_ -= is_new ? 0 : size_of(entry->second);
      bytes_ += size_of(entry->second = change);
    } else if (const auto removed = by_key_.extract(change.kv.key)) {
      bytes_ -= size_of(removed.mapped());
    }
  }

  std::size_t bytes() const {
    return bytes_;
  }

private:
  static std::size_t size_of(const mvcc::event& entry) {
    constexpr std::size_t node_bytes = 64;
    return node_bytes + sizeof entry + (2 * entry.kv.key.size()) + entry.kv.value.capacity();
  }

  std::unordered_map<std::string, mvcc::event> by_key_;
  std::size_t bytes_ = 0;
};

} // namespace troupe::watch
