#include "actors/edge/protocol/eviction.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <utility>

namespace troupe {

namespace {

bool is_stalled(const output_holder& holder, time_point now) {
  return holder.last_progress <= now - std::chrono::seconds{holder.is_watch ? 1 : 5};
}

} // namespace

std::vector<output_holder> choose_evictions(std::vector<output_holder> holders,
                                            const output_budget& budget, output_shortage shortage,
                                            time_point now) {
  auto excess = shortage.regular ? budget.used() : 0;
  const auto subtract = [&](std::size_t bytes) { excess -= std::min(excess, bytes); };
  subtract(budget.eviction_target());
  // Responses that are being read free their memory soon: a burst of reads evicts no watch.
  for (const auto& holder : holders)
    if (!holder.is_watch && !is_stalled(holder, now))
      subtract(holder.bytes);
  std::erase_if(holders, [&](const auto& holder) { return !is_stalled(holder, now); });
  std::map<std::uint64_t, std::size_t> by_client;
  for (const auto& holder : holders)
    by_client[holder.client] += holder.bytes;
  std::ranges::stable_sort(holders, std::greater{}, [&](const output_holder& holder) {
    return std::pair{by_client.at(holder.client), holder.bytes};
  });
  std::vector<output_holder> result;
  for (const auto& holder : holders) {
    if ((excess > 0 && holder.bytes > 0) || (holder.oversized && shortage.oversized)) {
      subtract(holder.bytes);
      result.push_back(holder);
    }
  }
  return result;
}

void sort_lightest_first(std::vector<postponed_read>& reads, const output_budget& budget) {
  std::map<std::uint64_t, std::size_t> by_client;
  std::map<std::uint64_t, std::size_t> by_connection;
  for (const auto& read : reads) {
    by_client.try_emplace(read.client, budget.held_by(read.client)).first->second += read.bytes;
    by_connection[read.connection] += read.bytes;
  }
  std::ranges::stable_sort(reads, {}, [&](const postponed_read& read) {
    return std::pair{by_client.at(read.client), by_connection.at(read.connection)};
  });
}

} // namespace troupe
