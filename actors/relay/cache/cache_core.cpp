#include "actors/relay/cache/cache_core.hpp"

#include "actors/client/transport/connection.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

namespace {

constexpr std::chrono::seconds max_cached_read_wait{10};
constexpr std::chrono::seconds max_feed_wait{3};
constexpr std::chrono::milliseconds response_room_poll{2};
constexpr std::chrono::seconds max_response_room_wait{1};

/// Keeps a full check below the upstream's request limit.
constexpr std::size_t max_cached_request_bytes = 4096;

constexpr int max_checks_per_read = 3;

/// Events and new calls are handled between steps. A large response ends its step.
constexpr std::size_t large_cached_response_bytes = std::size_t{256} << 10;
constexpr std::size_t cached_reads_per_step = 32;

} // namespace

cache_core::cache_core(const cache_config& config)
    : config_(config), prefixes_(config.prefixes), ranges_(config),
      responses_(config.max_response_bytes) {}

void cache_core::on_call(call_event event, time_point now, cache_output& out) {
  if (const auto found = open_.find(event.call); found != open_.end())
    close(*found->second);
  if (event.kind == call_event::what::request) {
    if (auto read = admit(event, now)) {
      open_.emplace(event.call, read);
      return checks_.add(std::move(read));
    }
    config_.counters->misses.add();
  }
  out.forwarded.push_back(std::move(event));
}

cached_read_ptr cache_core::admit(const call_event& event, time_point now) {
  const auto bytes =
    sizeof(cached_read) + 256 + 3 * event.body.size() + 2 * event.metadata->token.size();
  cached_read read{.start = event};
  if (state_ == feed_state::unusable || ranges_.revision() < overdue_revision_
      || waiting_bytes_ + bytes > config_.max_waiting_bytes
      || event.body.size() > max_cached_request_bytes
      || !clients::connection::parse(event.body, read.request)
      || !cached_responses::supports(read.request))
    return nullptr;
  read.keys = mvcc::key_range::of(read.request.key(), read.request.range_end());
  if (read.keys.empty() || !prefixes_.covers(read.keys))
    return nullptr;
  const auto* copy = ranges_.find(read.keys);
  const auto at = read.request.revision();
  if (copy == nullptr ? !may_load(read) : 0 < at && at < copy->compacted())
    return nullptr;
  // Half of the caller's time is left for the forwarded call.
  read.forward_at =
    now + std::min<time_point::duration>(max_cached_read_wait, (event.deadline - now) / 2);
  waiting_bytes_ += bytes;
  return {new cached_read{std::move(read)}, [this, bytes](const cached_read* ended) {
            waiting_bytes_ -= bytes;
            delete ended;
          }};
}

// Only a list of current values is worth a load.
bool cache_core::may_load(const cached_read& read) const {
  const auto& request = read.request;
  return !request.range_end().empty() && request.revision() <= 0 && request.limit() != 1
         && !request.count_only() && !request.keys_only() && ranges_.may_load(read.keys);
}

// An interruption empties the cache too. The feed cannot detect every restore, and an older etcd
// omits a deletion if a watch resumes exactly at the compaction revision.
void cache_core::on_feed(feed_update update, time_point now, cache_output& out) {
  state_ = update.state;
  cluster_ = update.cluster;
  if (state_ == feed_state::following && !update.lost)
    return ranges_.on_events(std::move(update.events), update.through, now);
  ranges_.clear(update.through);
  responses_.forget_last();
  if (state_ == feed_state::unusable) {
    overdue_revision_ = 0;
    forward_all(out);
  }
}

bool cache_core::is_from_this_cluster(const etcdserverpb::ResponseHeader& header) const {
  return header.revision() > 0 && header.cluster_id() == cluster_;
}

void cache_core::on_check(std::uint64_t id, const etcdserverpb::ResponseHeader& header,
                          time_point now, cache_output& out) {
  const auto done = checks_.finish(id);
  // A lower revision is that of a restored cluster, or of a member that lags.
  const bool passed = is_from_this_cluster(header) && header.revision() >= done.known_revision;
  for (const auto& read : done.reads) {
    if (header.revision() == 0 && done.ranges > 1) { // Perhaps only one of them was denied.
      read->is_checked_alone = true;
      checks_.add(read);
    } else if (!passed) {
      forward(read, out);
    } else if (read->is_open) {
      ++read->checks;
      read->header = header;
      read->checked_at = now;
      awaiting_feed_.emplace(header.revision(), read);
    }
  }
}

void cache_core::on_page(std::uint64_t id, etcdserverpb::RangeResponse& page, time_point now,
                         cache_output& out) {
  ranges_.on_page(id, is_from_this_cluster(page.header()) ? &page : nullptr, now, out.calls);
}

void cache_core::on_tick(time_point now, cache_output& out) {
  ranges_.on_tick(now);
  responses_.forget_last();
  if (const auto first = awaiting_feed_.upper_bound(ranges_.revision());
      first != awaiting_feed_.end() && first->second->checked_at + max_feed_wait <= now) {
    overdue_revision_ = awaiting_feed_.rbegin()->first;
    forward_all(out);
  }
  // The edges reset stalled clients only if other responses need their room.
  if (responses_.has_room())
    had_room_at_ = now;
  else if (had_room_at_ + max_response_room_wait <= now)
    forward_all(out);
  for (auto next = open_.begin(); next != open_.end();)
    if (const auto read = (next++)->second; read->forward_at <= now)
      forward(read, out);
}

std::optional<std::chrono::milliseconds> cache_core::advance(time_point now, cache_output& out) {
  std::optional<std::chrono::milliseconds> again;
  for (std::size_t steps = 0; state_ == feed_state::following && !again; ++steps) {
    if (steps == cached_reads_per_step
        || (!out.answers.empty()
            && out.answers.back().message.size() >= large_cached_response_bytes))
      again = std::chrono::milliseconds{0};
    else if (!open_.empty() && !responses_.has_room())
      again = response_room_poll;
    else if (const auto read = take_runnable(); !read)
      break;
    else if (read->is_open)
      run(read, now, out);
  }
  const auto earlier_checks = out.calls.checks.size();
  if (state_ != feed_state::interrupted)
    checks_.start(ranges_.revision(), out.calls);
  config_.counters->checks.add(out.calls.checks.size() - earlier_checks);
  config_.counters->ranges.set(static_cast<std::int64_t>(ranges_.size()));
  config_.counters->bytes.set(static_cast<std::int64_t>(ranges_.bytes()));
  return again;
}

cached_read_ptr cache_core::take_runnable() {
  const auto pop = [](std::deque<cached_read_ptr>& queue) {
    auto first = std::move(queue.front());
    queue.pop_front();
    return first;
  };
  std::erase_if(awaiting_load_, [](const auto& entry) { return entry.second.empty(); });
  for (auto& [load, queue] : awaiting_load_)
    if (!ranges_.is_loading(load))
      return pop(queue);
  if (!awaiting_free_load_.empty() && ranges_.has_free_load())
    return pop(awaiting_free_load_);
  if (!awaiting_feed_.empty() && awaiting_feed_.begin()->first <= ranges_.revision())
    return std::move(awaiting_feed_.extract(awaiting_feed_.begin()).mapped());
  return nullptr;
}

void cache_core::run(const cached_read_ptr& read, time_point now, cache_output& out) {
  const auto* copy = ranges_.find(read->keys, now);
  if (copy == nullptr) {
    if (!may_load(*read))
      return forward(read, out);
    auto load = ranges_.load_of(read->keys);
    if (!load && ranges_.has_free_load())
      load = ranges_.start_load(read->keys, read->request.limit(), out.calls);
    return (load ? awaiting_load_[*load] : awaiting_free_load_).push_back(read);
  }
  // The copy is newer than the check, and the caller may have lost the permission in between.
  if (read->header.revision() < copy->compacted() && read->checks < max_checks_per_read)
    return checks_.add(read);
  auto response = responses_.build(*copy, *read);
  if (!response)
    return forward(read, out);
  had_room_at_ = now;
  config_.counters->hits.add();
  out.answers.emplace_back(reply_with(read->start.call, *std::move(response))).only_read = true;
  close(*read);
}

void cache_core::close(cached_read& read) {
  read.is_open = false;
  open_.erase(call_id{read.start.call});
}

void cache_core::forward(const cached_read_ptr& read, cache_output& out) {
  if (!read->is_open)
    return;
  config_.counters->misses.add();
  out.forwarded.push_back(read->start);
  close(*read);
}

void cache_core::forward_all(cache_output& out) {
  for (const auto& [call, read] : std::exchange(open_, {}))
    forward(read, out);
  awaiting_feed_.clear();
  awaiting_load_.clear();
  awaiting_free_load_.clear();
}

} // namespace troupe::relays
