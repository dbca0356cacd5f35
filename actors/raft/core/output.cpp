#include "actors/raft/core/output.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace troupe::raft {

void carrier::carry_out(output&& step, effects& world) {
  for (auto& letter : step.to_send_now)
    world.send(letter.to, std::move(letter.message));
  if (step.to_persist || !step.to_append.empty())
    world.write({std::move(step.to_persist), std::move(step.to_append), step.batch});
  for (auto& letter : step.to_send_durable)
    hold({step.batch, step.term, std::move(letter)});
  release(step.durable_batch, step.term, world);
  commit(std::move(step.committed), world);
  for (auto& refused : step.refused)
    world.refuse(std::move(refused));
  for (const auto& reply : step.reads)
    world.answer(reply);
  for (const auto& reply : step.transfers)
    world.answer(reply);
  for (const auto& wanted : step.to_read)
    world.read(wanted);
  if (step.to_release)
    world.release(*step.to_release);
  for (const auto& wanted : step.snapshots)
    world.want_snapshot(wanted);
  if (step.configured)
    world.configure(std::move(*step.configured));
  if (step.next_role)
    world.change_role(std::move(*step.next_role));
}

void carrier::commit(std::vector<entry> entries, effects& world) {
  std::vector<entry> part;
  std::size_t bytes = 0;
  for (auto& each : entries) {
    const auto cost = cost_of(each);
    if (!part.empty() && bytes + cost > committed_message_bytes) {
      world.commit(std::exchange(part, {}));
      bytes = 0;
    }
    bytes += cost;
    part.push_back(std::move(each));
  }
  if (!part.empty())
    world.commit(std::move(part));
}

// Heartbeats and read rounds go on while a disk hangs, and each has an answer that waits for it:
// the newest says it all.
void carrier::hold(held next) {
  if (!held_.empty() && held_.back().batch == next.batch && held_.back().term == next.term
      && held_.back().letter.to == next.letter.to) {
    auto* before = std::get_if<append_reply>(&held_.back().letter.message);
    auto* now = std::get_if<append_reply>(&next.letter.message);
    if (before != nullptr && now != nullptr && before->success && now->success) {
      now->match = std::max(now->match, before->match);
      now->read_round = std::max(now->read_round, before->read_round);
      held_.pop_back();
    }
  }
  held_.push_back(std::move(next));
}

void carrier::release(std::uint64_t durable_batch, term_t term, effects& world) {
  while (!held_.empty() && held_.front().batch <= durable_batch) {
    auto next = std::move(held_.front());
    held_.pop_front();
    if (next.term == term)
      world.send(next.letter.to, std::move(next.letter.message));
  }
}

} // namespace troupe::raft
