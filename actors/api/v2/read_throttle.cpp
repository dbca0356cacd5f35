#include "actors/api/v2/read_throttle.hpp"

#include "actors/admission/fairness/flow_id.hpp"

#include <utility>

namespace troupe::v2_http {

namespace {

output_priority priority_of_read(const output_budget& budget, const call_event& read,
                                 std::size_t bytes) {
  return budget.large_read_priority(flow_of(read.call, read.metadata.get(), nullptr).client, bytes);
}

} // namespace

read_throttle::read_throttle(std::shared_ptr<output_budget> budget) : budget_(std::move(budget)) {}

void read_throttle::on_sent(const std::vector<call_event>& calls) {
  for (const auto& call : calls)
    if (call.method == rpc_method::v2_read)
      reads_[call.call].call = call;
}

read_throttle::verdict read_throttle::on_answer(const rpc_answer& answer) {
  const auto found = reads_.find(answer.call);
  if (found == reads_.end())
    return verdict::deliver;
  auto& read = found->second;
  const auto reserved = std::exchange(read.reservation, {}).bytes();
  awaits_edge_charge_ = awaits_edge_charge_ || reserved > 0;
  read.bytes = answer.message.size();
  // A result that grew a little since its reservation is not postponed again.
  const bool fits =
    read.bytes < min_postponed_bytes || read.bytes <= reserved + reserved / 8
    || budget_->has_room(read.bytes, priority_of_read(*budget_, read.call, read.bytes));
  if (!fits && postponed_.size() < max_postponed) {
    postponed_.push_back(answer.call);
    return verdict::postpone;
  }
  reads_.erase(found);
  return fits ? verdict::deliver : verdict::refuse;
}

std::vector<call_event> read_throttle::retry() {
  std::vector<call_event> calls;
  if (std::exchange(awaits_edge_charge_, false))
    return calls;
  for (const auto& id : std::exchange(postponed_, {})) {
    auto& read = reads_.at(id);
    if (auto reservation =
          budget_->try_charge(read.bytes, priority_of_read(*budget_, read.call, read.bytes))) {
      read.reservation = std::move(*reservation);
      calls.push_back(read.call);
    } else {
      postponed_.push_back(id);
    }
  }
  return calls;
}

} // namespace troupe::v2_http
