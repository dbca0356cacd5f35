#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::auth {

/// An ordered map from strings that is cheap to copy. Copies share immutable pages of entries, and
/// a change replaces one page.
template <class Value>
class shared_map {
public:
  /// Returns null if there is no such key. The pointer is valid until the next change.
  const Value* find(std::string_view key) const {
    const auto& entries = *page_of(key)->second;
    const auto found = lower_bound(entries, key);
    return found != entries.end() && found->first == key ? &found->second : nullptr;
  }

  /// Calls `show(key, value)` for each key that starts with `prefix`, in order.
  template <class Show>
  void visit(std::string_view prefix, const Show& show) const {
    for (auto in = page_of(prefix); in != pages_.end(); ++in) {
      for (auto at = lower_bound(*in->second, prefix); at != in->second->end(); ++at) {
        if (!at->first.starts_with(prefix))
          return;
        show(at->first, at->second);
      }
    }
  }

  void set(const std::string& key, Value value) {
    const auto old = page_of(key);
    auto changed = copy_without(*old->second, key);
    changed->emplace(lower_bound(*changed, key), key, std::move(value));
    if (changed->size() > max_page_entries) {
      const auto middle = changed->begin() + (std::ssize(*changed) / 2);
      pages_[middle->first] = std::make_shared<const page>(middle, changed->end());
      changed->erase(middle, changed->end());
    }
    pages_[old->first] = std::move(changed);
  }

  void erase(const std::string& key) {
    const auto old = page_of(key);
    auto changed = copy_without(*old->second, key);
    if (changed->empty() && old != pages_.begin())
      pages_.erase(old);
    else
      pages_[old->first] = std::move(changed);
  }

private:
  using entry = std::pair<std::string, Value>;
  /// Sorted by key.
  using page = std::vector<entry>;
  using page_map = std::map<std::string, std::shared_ptr<const page>, std::less<>>;

  static constexpr std::size_t max_page_entries = 64;

  static typename page::const_iterator lower_bound(const page& in, std::string_view key) {
    return std::ranges::lower_bound(in, key, std::less<>{}, &entry::first);
  }

  static std::shared_ptr<page> copy_without(const page& old, const std::string& key) {
    auto copy = std::make_shared<page>();
    copy->reserve(old.size() + 1);
    std::ranges::remove_copy(old, std::back_inserter(*copy), key, &entry::first);
    return copy;
  }

  typename page_map::const_iterator page_of(std::string_view key) const {
    return std::prev(pages_.upper_bound(key));
  }

  /// By the lowest key that a page may hold. The page of "" always exists.
  page_map pages_{{"", std::make_shared<const page>()}};
};

} // namespace troupe::auth
