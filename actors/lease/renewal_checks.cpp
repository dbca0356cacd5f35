#include "actors/lease/renewal_checks.hpp"

#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>

namespace troupe::lease {

void renewal_checks::add(call_id stream, renewal_check renewal) {
  auto& waiting = queues_[stream];
  waiting.renewals.push_back(std::move(renewal));
  if (waiting.renewals.size() == 1)
    make_ready(stream, waiting);
}

void renewal_checks::make_ready(call_id stream, queue& waiting) {
  waiting.at = stage::ready;
  waiting.position = ++arrivals_;
  ready_.emplace(waiting.position, stream);
}

void renewal_checks::forget(call_id stream) {
  const auto found = queues_.find(stream);
  if (found == queues_.end())
    return;
  if (const auto& waiting = found->second; waiting.at != stage::in_flight)
    (waiting.at == stage::ready ? ready_ : at_barrier_).erase(waiting.position);
  queues_.erase(found);
}

std::optional<renewal_check_request> renewal_checks::next_request() {
  while (!at_barrier_.empty() && at_barrier_.begin()->first <= barrier_.passed()) {
    const auto stream = at_barrier_.extract(at_barrier_.begin()).mapped();
    make_ready(stream, queues_.at(stream));
  }
  if (!in_flight_.empty() || ready_.empty())
    return std::nullopt;
  renewal_check_request request;
  while (!ready_.empty() && in_flight_.size() < max_per_request) {
    const auto stream = ready_.extract(ready_.begin()).mapped();
    auto& waiting = queues_.at(stream);
    waiting.at = stage::in_flight;
    const auto count =
      std::min({waiting.renewals.size(), max_per_stream, max_per_request - in_flight_.size()});
    in_flight_.insert(in_flight_.end(), count, stream);
    request.renewals.insert(request.renewals.end(), waiting.renewals.begin(),
                            waiting.renewals.begin() + static_cast<std::ptrdiff_t>(count));
  }
  return request;
}

std::vector<renewal_checks::result> renewal_checks::on(const renewal_check_reply& reply) {
  const auto streams = std::exchange(in_flight_, {});
  ensure(reply.verdicts.size() == streams.size(), "the reader checks every renewal of a request");
  std::vector<result> results;
  for (std::size_t i = 0; i < streams.size(); ++i) {
    const auto stream = streams[i];
    const auto verdict = reply.verdicts[i];
    const auto found = queues_.find(stream);
    if (found == queues_.end() || found->second.at != stage::in_flight)
      continue;
    auto& waiting = found->second;
    if (verdict != errc::none && !waiting.retried) {
      waiting.retried = true;
      waiting.at = stage::at_barrier;
      waiting.position = barrier_.enter();
      at_barrier_.emplace(waiting.position, stream);
      continue;
    }
    results.push_back({stream, std::move(waiting.renewals.front()), verdict});
    waiting.renewals.pop_front();
    waiting.retried = false;
    if (verdict != errc::none || waiting.renewals.empty())
      queues_.erase(found);
    else if (i + 1 == streams.size() || streams[i + 1] != stream)
      make_ready(stream, waiting);
  }
  return results;
}

} // namespace troupe::lease
