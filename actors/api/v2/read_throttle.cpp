#include "actors/api/v2/read_throttle.hpp"

#include "actors/admission/fairness/flow_id.hpp"

#include <utility>

namespace troupe::v2_http {

read_throttle::read_throttle(std::shared_ptr<output_budget> budget) : retries_(std::move(budget)) {}

void read_throttle::on_sent(const std::vector<call_event>& calls) {
  for (const auto& call : calls)
    if (call.method == rpc_method::v2_read)
      reads_[call.call] = call;
}

read_throttle::verdict read_throttle::on_answer(const rpc_answer& answer) {
  const auto found = reads_.find(answer.call);
  if (found == reads_.end())
    return verdict::deliver;
  const auto& read = found->second;
  const auto client = flow_of(read.call, read.metadata.get(), nullptr).client;
  const auto bytes = answer.message.size();
  const bool fits =
    bytes < read_retry_queue::min_postponed_bytes || retries_.admit(read.call, client, bytes);
  if (!fits && retries_.queued() < max_postponed) {
    retries_.postpone(read, client, bytes);
    return verdict::postpone;
  }
  retries_.forget(read.call);
  reads_.erase(found);
  return fits ? verdict::deliver : verdict::refuse;
}

std::vector<call_event> read_throttle::retry() {
  std::vector<call_event> calls;
  retries_.retry(calls);
  return calls;
}

} // namespace troupe::v2_http
