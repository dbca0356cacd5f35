#include "actors/relay/cache/read_checks.hpp"

#include <set>
#include <utility>

namespace troupe::relays {

namespace {

constexpr std::size_t max_running_read_checks = 256;

/// Half of the default `--max-txn-ops`.
constexpr std::size_t ranges_per_read_check = 64;

/// Moves reads from `waiting` to `taken`, and returns their check. The cluster verifies the
/// permissions of both branches, but executes only the first, which tests for a compaction.
etcdserverpb::TxnRequest take_read_check(std::deque<cached_read_ptr>& waiting,
                                         std::vector<cached_read_ptr>& taken) {
  etcdserverpb::TxnRequest check;
  const auto add = [](etcdserverpb::RequestOp* to, const etcdserverpb::RangeRequest& read) {
    auto* range = to->mutable_request_range();
    range->set_key(read.key());
    range->set_serializable(read.serializable());
    range->set_count_only(true);
    return range;
  };
  std::set<std::pair<std::string_view, std::string_view>> ranges;
  for (; !waiting.empty() && ranges.size() < ranges_per_read_check; waiting.pop_front()) {
    if (!waiting.front()->is_open)
      continue;
    const auto& read = taken.emplace_back(waiting.front())->request;
    if (ranges.empty() && read.revision() > 0)
      add(check.add_success(), read)->set_revision(read.revision());
    if (ranges.emplace(read.key(), read.range_end()).second)
      add(check.add_failure(), read)->set_range_end(read.range_end());
  }
  return check;
}

} // namespace

void read_checks::add(cached_read_ptr read) {
  const auto& caller = *read->start.metadata;
  const group_map::key_type key{caller.token,
                                caller.relay_path,
                                caller.require_leader,
                                read->request.serializable(),
                                read->request.revision(),
                                std::string{read->is_checked_alone ? read->start.body.view() : ""}};
  const auto which = groups_.try_emplace(key).first;
  which->second.waiting.push_back(std::move(read));
  if (which->second.running == 0)
    schedule(which);
}

void read_checks::start(std::int64_t known_revision, cache_calls& out) {
  while (!due_.empty() && running_.size() < max_running_read_checks) {
    const auto which = due_.front();
    due_.pop_front();
    which->second.is_due = false;
    batch next{.known_revision = known_revision};
    auto request = take_read_check(which->second.waiting, next.reads);
    next.ranges = request.failure_size();
    if (!next.reads.empty()) {
      ++which->second.running;
      out.checks.push_back({++last_id_, std::move(request), next.reads.front()->start.metadata});
      running_.try_emplace(last_id_, which, std::move(next));
    }
    schedule(which);
  }
}

read_checks::batch read_checks::finish(std::uint64_t id) {
  auto done = std::move(running_.extract(id).mapped());
  --done.first->second.running;
  schedule(done.first);
  return std::move(done.second);
}

void read_checks::schedule(group_map::iterator which) {
  auto& [waiting, running, is_due] = which->second;
  if (waiting.empty() && running == 0)
    groups_.erase(which);
  else if (!waiting.empty() && !std::exchange(is_due, true))
    due_.push_back(which);
}

} // namespace troupe::relays
