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
  if (const auto& waiting = found->second; waiting.at == stage::deferred)
    deferred_.erase({waiting.position, stream});
  else if (waiting.at != stage::in_flight)
    (waiting.at == stage::ready ? ready_ : at_barrier_).erase(waiting.position);
  queues_.erase(found);
}

void renewal_checks::resume(log_index upto) {
  while (!deferred_.empty() && deferred_.begin()->first <= upto.value) {
    const auto stream = deferred_.extract(deferred_.begin()).value().second;
    make_ready(stream, queues_.at(stream));
  }
}

std::optional<renewal_check_request> renewal_checks::next_request(log_index applied) {
  resume(applied);
  while (!at_barrier_.empty() && at_barrier_.begin()->first <= barrier_.passed()) {
    const auto stream = at_barrier_.extract(at_barrier_.begin()).mapped();
    make_ready(stream, queues_.at(stream));
  }
  if (!in_flight_.empty() || ready_.empty())
    return std::nullopt;
  checked_at_ = applied;
  renewal_check_request request;
  while (!ready_.empty() && in_flight_.size() < max_per_request) {
    const auto stream = ready_.extract(ready_.begin()).mapped();
    auto& waiting = queues_.at(stream);
    waiting.at = stage::in_flight;
    if (waiting.renewals.front().final_at <= applied)
      waiting.passed = 0;
    const auto count = std::min({waiting.renewals.size() - waiting.passed, max_per_stream,
                                 max_per_request - in_flight_.size()});
    in_flight_.insert(in_flight_.end(), count, stream);
    const auto first = waiting.renewals.begin() + static_cast<std::ptrdiff_t>(waiting.passed);
    request.renewals.insert(request.renewals.end(), first,
                            first + static_cast<std::ptrdiff_t>(count));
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
    const bool last_of_stream = i + 1 == streams.size() || streams[i + 1] != stream;
    if (const auto final_at = waiting.renewals.front().final_at; final_at > checked_at_) {
      if (verdict == errc::none)
        results.push_back(
          {.stream = stream, .renewal = waiting.renewals[waiting.passed], .provisional = true});
      if (++waiting.passed == waiting.renewals.size()) {
        waiting.passed = 0;
        waiting.at = stage::deferred;
        waiting.position = final_at.value;
        deferred_.emplace(waiting.position, stream);
      } else if (last_of_stream) {
        make_ready(stream, waiting);
      }
      continue;
    }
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
    else if (last_of_stream)
      make_ready(stream, waiting);
  }
  return results;
}

} // namespace troupe::lease
