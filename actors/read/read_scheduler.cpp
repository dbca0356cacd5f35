#include "actors/read/read_scheduler.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::read {

namespace {

constexpr std::size_t bytes_per_queued_read = 1024;
/// Charged for each turn, so that reads which find no keys are not free.
constexpr std::uint64_t work_per_turn = 4 * mvcc::scan_meter::work_per_key;

} // namespace

std::vector<call_id> read_scheduler::add(flow_id flow, call_id call, std::size_t request_bytes,
                                         std::function<void()> read, bool keeps_data) {
  queue_.push(flow,
              std::make_unique<job>(job{flow.client, call, std::move(read), nullptr, keeps_data}),
              request_bytes + bytes_per_queued_read);
  std::vector<call_id> dropped;
  while (queue_.weight() > limits_.max_queued_bytes) {
    const auto victim = queue_.pop_heaviest();
    std::erase(started_, victim.get());
    if (!victim->is_finished())
      dropped.push_back(victim->call);
  }
  return dropped;
}

void read_scheduler::cancel(flow_id flow, call_id call) {
  std::vector<std::unique_ptr<job>> cancelled;
  queue_.take_if(flow, [call](const auto& each) { return each->call == call; }, cancelled);
  for (const auto& each : cancelled)
    std::erase(started_, each.get());
}

void read_scheduler::run_slice() {
  for (std::uint64_t work = 0; work < limits_.slice_work && !queue_.empty();) {
    auto& next = *queue_.front();
    // The responses so far are sent before a long read continues.
    if (work > 0 && next.stack)
      return;
    if (next.is_finished())
      queue_.pop(0);
    else
      work += take_turn(next);
  }
}

std::uint64_t read_scheduler::take_turn(job& next) {
  if (!next.stack) {
    // A read that cannot start keeps its place, or later ones could take every free slot.
    if (std::cmp_greater_equal(std::ranges::count(started_, next.client, &job::client),
                               limits_.max_started_per_client)) {
      const auto work = advance(**std::ranges::find(started_, next.client, &job::client));
      queue_.charge_client(work);
      return work;
    }
    if (started_.size() >= limits_.max_started)
      return advance(*started_.front());
    start(next);
  }
  const auto work = advance(next);
  if (next.is_finished())
    queue_.pop(work);
  else
    queue_.charge(work);
  return work;
}

void read_scheduler::start(job& chosen) {
  if (idle_stacks_.empty())
    idle_stacks_.push_back(std::make_unique<fiber>());
  chosen.stack = std::move(idle_stacks_.back());
  idle_stacks_.pop_back();
  chosen.stack->assign(std::exchange(chosen.read, nullptr));
  started_.insert(chosen.keeps_data ? std::ranges::find(started_, false, &job::keeps_data)
                                    : started_.end(),
                  &chosen);
}

std::uint64_t read_scheduler::advance(job& chosen) {
  auto& runner = holds_too_much(chosen) ? *started_.front() : chosen;
  meter_.keys = runner.keys;
  meter_.bytes = runner.bytes;
  const auto before = meter_.work();
  meter_.pause_at = before + limits_.slice_work;
  running_ = runner.stack.get();
  if (running_->resume()) {
    idle_stacks_.push_back(std::move(runner.stack));
    std::erase(started_, &runner);
  }
  meter_.pause_at = std::numeric_limits<std::uint64_t>::max();
  runner.keys = meter_.keys;
  runner.bytes = meter_.bytes;
  return meter_.work() - before + work_per_turn;
}

bool read_scheduler::holds_too_much(const job& started) const {
  std::uint64_t total = 0;
  for (const auto* each : started_)
    total += each == started_.front() || !each->keeps_data ? 0 : each->bytes;
  const auto share = total > 2 * limits_.shared_bytes ? 0 : limits_.shared_bytes / started_.size();
  return started.keeps_data && total > limits_.shared_bytes && started.bytes > share;
}

} // namespace troupe::read
