#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

/// Suggestions for a misspelled flag or name.
namespace troupe::options {

/// Returns the optimal string alignment distance: the number of insertions, deletions, replacements
/// and swaps of neighbors that turn `a` into `b`.
inline std::size_t edits(std::string_view a, std::string_view b) {
  std::vector<std::vector<std::size_t>> cost(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i)
    cost[i][0] = i;
  for (std::size_t j = 0; j <= b.size(); ++j)
    cost[0][j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    for (std::size_t j = 1; j <= b.size(); ++j) {
      auto replace = cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      cost[i][j] = std::min({cost[i - 1][j] + 1, cost[i][j - 1] + 1, replace});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
    }
  }
  return cost[a.size()][b.size()];
}

/// Returns the first candidate with the fewest `edits` from `word`. Empty if all of them need more
/// than a third of the word's length.
inline std::string_view nearest(std::string_view word,
                                const std::vector<std::string_view>& candidates) {
  std::string_view best;
  auto best_edits = std::max<std::size_t>(1, word.size() / 3) + 1;
  for (auto candidate : candidates) {
    auto needed = edits(word, candidate);
    if (needed < best_edits) {
      best = candidate;
      best_edits = needed;
    }
  }
  return best;
}

} // namespace troupe::options
