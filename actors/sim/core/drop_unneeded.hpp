#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace troupe::sim {

/// Drops halves, then quarters and at last single items, wherever `fails` stays true for the rest.
/// This is one sweep: a drop can make an item unnecessary that was kept before it.
template <class Item, class Predicate>
std::vector<Item> drop_unneeded(std::vector<Item> items, const Predicate& fails) {
  for (auto chunk = std::max<std::size_t>(items.size() / 2, 1); chunk > 0; chunk /= 2) {
    for (std::size_t first = 0; first < items.size();) {
      auto fewer = items;
      const auto end = std::min(first + chunk, fewer.size());
      fewer.erase(fewer.begin() + static_cast<std::ptrdiff_t>(first),
                  fewer.begin() + static_cast<std::ptrdiff_t>(end));
      if (fails(fewer))
        items = std::move(fewer);
      else
        first += chunk;
    }
  }
  return items;
}

} // namespace troupe::sim
