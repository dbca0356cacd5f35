#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::mvcc {

/// Returns the range end that covers all keys with `prefix`. The byte 0 means no upper bound.
inline std::string prefix_end(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff')
    prefix.pop_back();
  if (prefix.empty())
    return std::string(1, '\0');
  ++prefix.back();
  return prefix;
}

/// The keys k with begin <= k, and k < *end if there is an end; in the order of unsigned bytes.
/// A single key is [key, key + '\0').
struct key_range {
  std::string begin;
  std::optional<std::string> end;

  /// By etcd's addressing: `range_end` empty = just `key`, the one byte 00 = every key from `key`
  /// on, else [key, range_end), which is empty if range_end <= key.
  static key_range of(std::string_view key, std::string_view range_end) {
    key_range range{std::string{key}, std::nullopt};
    if (range_end.empty())
      range.end = range.begin + '\0';
    else if (range_end != std::string_view{"\0", 1})
      range.end = std::string{range_end};
    return range;
  }

  /// All keys that start with `prefix`.
  static key_range with_prefix(const std::string& prefix) {
    return of(prefix, prefix_end(prefix));
  }

  bool contains(std::string_view key) const {
    return key >= begin && (!end || key < *end);
  }

  bool covers(const key_range& other) const {
    return begin <= other.begin && (!end || (other.end && *other.end <= *end));
  }

  bool empty() const {
    return end && *end <= begin;
  }

  /// True if the range was made of one key: its end is `begin` and a zero byte.
  bool single() const;

  friend bool operator==(const key_range&, const key_range&) = default;
};

key_range intersection_of(const key_range& a, const key_range& b);

} // namespace troupe::mvcc
