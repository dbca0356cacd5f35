#include "actors/watch/history/history_queue.hpp"

#include <algorithm>

namespace troupe::watch {

void history_queue::add(history_query query, reply on_part) {
  positions_.emplace(query.window.first, next_id_);
  reads_.emplace(next_id_++, pending_read{std::move(query), std::move(on_part)});
}

void history_queue::step(history_core& core) {
  const auto share = core.limits().turn_work;
  const auto start = core.work();
  while (core.work() < start + share && !empty())
    take_turn(core, positions_.lower_bound({positions_.rbegin()->first, 0})->second);
  // A turn that loads a block exceeds its share.
  const auto pass_share = 3 * std::min(core.work() - start, 3 * share);
  for (const auto end = core.work() + (2 * share); core.work() < end;) {
    const auto next = reads_.lower_bound(next_unchecked_);
    if (next == reads_.end())
      break;
    if (core.needs_scan(next->second.query))
      next_unchecked_ = next->first + 1;
    else
      take_turn(core, next->first);
  }
  for (const auto end = core.work() + pass_share; core.work() < end && !empty();)
    take_turn(core, positions_.begin()->second);
}

// A read that finds nothing keeps its place in the pass, which saves two messages.
void history_queue::take_turn(history_core& core, std::uint64_t id) {
  constexpr unsigned max_turns = 32;
  auto& [query, on_part, turns] = reads_.at(id);
  auto& window = query.window;
  positions_.erase({window.first, id});
  auto part = core.read(query);
  if (part.error == errc::none && part.events.size() == 0 && window.first <= part.last
      && part.last < window.last && ++turns < max_turns) {
    window.first = part.last + 1;
    positions_.emplace(window.first, id);
    return;
  }
  on_part(std::move(part));
  reads_.erase(id);
}

} // namespace troupe::watch
