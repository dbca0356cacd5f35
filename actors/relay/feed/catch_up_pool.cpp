#include "actors/relay/feed/catch_up_pool.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

namespace troupe::relays {

namespace {

/// A read of a busy range waits for a catch-up that is at most this many revisions behind it.
constexpr std::int64_t join_distance = 1000;

/// Readers that have not asked for more in this time are stalled. They then hold back neither other
/// readers nor reads that wait for a slot.
constexpr std::chrono::milliseconds reader_patience{500};

/// How long a catch-up may keep its slot while other reads wait for one. Also how long its slower
/// readers may hold back the faster ones.
constexpr std::chrono::seconds time_slice{2};

/// How long a catch-up stays open for stalled readers.
constexpr std::chrono::seconds catch_up_idle_timeout{10};

/// How long `require_prefixes` lasts.
constexpr std::chrono::minutes prefix_period{1};

/// A smaller pool may still use this much for large values, which slow clients read twice.
constexpr std::size_t min_pool_bytes = std::size_t{8} << 20;

/// A catch-up holds two responses in the cache, and about one in gRPC's buffers.
constexpr std::size_t responses_per_catch_up = 3;

/// etcd catches up at most 512 watches in one pass.
constexpr std::size_t max_ranges_per_stream = 500;
constexpr std::size_t buffer_bytes_per_range = 4096;

} // namespace

catch_up_pool::catch_up_pool(const feed_config& config)
    : prefixes_(config.prefixes), max_catch_ups_(std::max<std::size_t>(config.max_catch_ups, 1)),
      max_ranges_(std::min(config.catch_up_bytes / buffer_bytes_per_range, max_ranges_per_stream)),
      pool_bytes_(max_catch_ups_ * config.catch_up_bytes),
      response_bytes_(std::max(config.catch_up_response_bytes, min_pool_bytes)),
      max_waiting_(config.max_waiting_reads), cache_(config.catch_up_bytes) {}

std::size_t catch_up_pool::slots() const {
  return std::clamp<std::size_t>(response_bytes_ / (responses_per_catch_up * largest_response_ + 1),
                                 1, max_catch_ups_);
}

std::size_t catch_up_pool::capacity() const {
  return std::max(pool_bytes_ + unused_ring_bytes_,
                  (pool_bytes_ / 2)
                    + (2 * largest_response_ * std::max<std::size_t>(running(), 1)));
}

void catch_up_pool::note_response_size(std::size_t bytes) {
  largest_response_ = std::max(largest_response_, bytes);
}

void catch_up_pool::note_ring(std::int64_t first, std::size_t unused_bytes) {
  ring_first_ = first;
  unused_ring_bytes_ = unused_bytes;
}

void catch_up_pool::add(history_read read, history_output& out) {
  const auto id = read.id;
  if (auto found = cache_.read(read.interest, read.window)) {
    out.answers.push_back({.id = id, .found = std::move(*found)});
  } else if (waiting_.size() >= max_waiting_) {
    out.answers.push_back({.id = id, .error = errc::too_many_requests});
  } else {
    auto& x = waiting_[id] = {std::move(read)};
    attach(x, x.read.interest);
  }
  has_changed_ = true;
}

void catch_up_pool::attach(waiting_read& x, const watch::watch_interest& interest) {
  x.range = cache_.acquire(interest);
  auto& wanted = cache_.range_at(x.range).wanted;
  wanted = std::max(wanted, x.read.window.last);
  by_revision_.emplace(x.range, x.read.window.first, x.read.id);
}

void catch_up_pool::detach(const waiting_read& x) {
  by_revision_.erase({x.range, x.read.window.first, x.read.id});
  cache_.release(x.range);
}

void catch_up_pool::answer(history_answer result, history_output& out) {
  detach(waiting_.extract(result.id).mapped());
  out.answers.push_back(std::move(result));
}

void catch_up_pool::on_events(std::uint64_t id, std::size_t range, event_list events,
                              std::int64_t through) {
  auto& x = catch_ups_.at(id);
  const auto append = [&](segment_id to, event_list added) {
    const auto bytes = cache_.append(to, std::move(added), through);
    x.received_bytes += bytes;
    note_response_size(bytes);
    due_.insert(to);
  };
  if (!events.empty())
    append(x.segments.at(range), std::move(events));
  else
    for (const auto each : x.segments)
      append(each, {});
  has_changed_ = true;
}

void catch_up_pool::on_compacted(std::uint64_t id, std::int64_t compact_revision,
                                 history_output& out) {
  for (const auto segment : catch_ups_.at(id).segments)
    while (const auto* read = first_waiting(cache_.at(segment).range, 0, compact_revision - 1))
      answer({.id = read->id, .error = errc::compacted, .floor = compact_revision}, out);
  stop(id, out);
}

bool catch_up_pool::require_prefixes(std::uint64_t id, time_point now, history_output& out) {
  prefixes_until_ = now + prefix_period;
  if (const auto found = catch_ups_.find(id); found != catch_ups_.end() && !found->second.is_prefix)
    stop(id, out);
  return catch_ups_.contains(id);
}

// While catch-ups run, new reads wait for a tick or a free slot, so that they share a stream.
void catch_up_pool::advance(time_point now, bool is_tick, history_output& out) {
  must_schedule_ |= is_tick;
  if (!serve(out)) {
    out.more = true;
    return;
  }
  if (is_tick)
    cache_.clear_unused_caches();
  if (is_tick && catch_ups_.empty())
    largest_response_ -= largest_response_ / 256;
  if (std::exchange(has_changed_, false) || must_schedule_)
    for (auto next = catch_ups_.begin(); next != catch_ups_.end();)
      if (auto& [id, x] = *next++; !review(x, now))
        stop(id, out);
  // The readers of the newest catch-ups queue again.
  while (catch_ups_.size() > slots())
    stop(catch_ups_.rbegin()->first, out);
  cache_.trim(capacity(), capacity() / 2 / std::max<std::size_t>(running(), 1));
  if (std::exchange(must_schedule_, false) || catch_ups_.empty())
    schedule(now, out);
}

// Returns false if it has left reads for the next step.
bool catch_up_pool::serve(history_output& out) {
  for (std::size_t served = 0; !due_.empty() && served < reads_per_step;) {
    const auto& x = cache_.at(*due_.begin());
    if (const auto* read = first_waiting(x.range, x.events.first(), x.events.last())) {
      answer({.id = read->id, .found = cache_.read(read->interest, read->window).value()}, out);
      ++served;
    } else {
      due_.erase(due_.begin());
    }
  }
  return due_.empty();
}

bool catch_up_pool::review(catch_up& x, time_point now) {
  if (std::exchange(x.wanted, 0) > 0)
    x.last_used = now;
  // The upstream confirms quiet ranges only after all events of their stream, and cannot pause one
  // range. So a shared stream ends early, and its largest ranges continue alone.
  const bool is_shared = x.segments.size() > 1;
  if (x.received_bytes > capacity() / (is_shared ? 2 : 1)) {
    for (const auto id : x.segments)
      if (!is_shared || is_large(id))
        cache_.range_at(cache_.at(id).range).is_busy = true;
    if (is_shared)
      return false;
  }
  bool is_complete = true;
  for (const auto id : x.segments) {
    const auto& segment = cache_.at(id);
    const auto wanted = cache_.range_at(segment.range).wanted;
    const auto reach = reach_of(id);
    if (first_waiting(segment.range, segment.events.last() + 1, reach) != nullptr) {
      x.wanted = waits_for_readers(x, now) ? 0 : wanted;
      x.last_used = now;
      return true;
    }
    is_complete &= segment.events.last() >= std::min({wanted, reach, ring_first_ - 1});
  }
  return !is_complete && now - x.last_used < catch_up_idle_timeout;
}

// Readers of quiet keys would run ahead, and push the events of the others out of the cache.
bool catch_up_pool::waits_for_readers(catch_up& x, time_point now) {
  auto& [range, events, stream_size, readers, was_read] = cache_.at(x.segments.front());
  if (std::exchange(was_read, false))
    x.last_read = now;
  if (now - x.last_read >= reader_patience)
    readers.clear();
  readers.erase(readers.begin(), readers.lower_bound(events.first()));
  if (readers.empty() || bytes() < capacity() / 2
      || *readers.begin() > std::midpoint(events.first(), events.last())) {
    x.held_since.reset();
    return false;
  }
  x.held_since = x.held_since.value_or(now);
  return now - *x.held_since < time_slice;
}

void catch_up_pool::schedule(time_point now, history_output& out) {
  // The position in `out.started` of a shared stream that has room.
  std::optional<std::size_t> shared;
  const auto first_started = out.started.size();
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    auto& [id, x] = *next++;
    if (has_catch_up(x))
      continue;
    if (auto found = cache_.read(x.read.interest, x.read.window)) {
      answer({.id = id, .found = std::move(*found)}, out);
      continue;
    }
    widen(x, now);
    if (has_catch_up(x)) {
      out.more = has_changed_ = true;
      continue;
    }
    const auto& range = cache_.range_at(x.range);
    const bool is_prefix = now < prefixes_until_;
    const bool is_alone =
      is_prefix || range.is_busy
      || std::ranges::any_of(range.segments, [this](segment_id each) { return is_large(each); });
    if (is_alone || !shared) {
      if (!free_slot(now, out)) {
        if (shared)
          continue;
        break;
      }
      catch_ups_[++last_id_] = {.started_for = id,
                                .started = now,
                                .last_used = now,
                                .wanted = range.wanted,
                                .is_prefix = is_prefix};
      if (!is_alone)
        shared = out.started.size();
      out.started.push_back({last_id_, {}});
    }
    auto& stream = is_alone ? out.started.back() : out.started[*shared];
    const auto first = start_for(x);
    stream.ranges.push_back({range.interest.keys, first, range.interest.previous});
    catch_ups_.at(stream.id).segments.push_back(cache_.open(x.range, first));
    if (!is_alone && stream.ranges.size() >= max_ranges_)
      shared.reset();
  }
  for (auto i = first_started; i < out.started.size(); ++i)
    for (const auto id : catch_ups_.at(out.started[i].id).segments)
      cache_.at(id).stream_size = out.started[i].ranges.size();
}

// Moves the read to a wider range whose events are fetched anyway.
void catch_up_pool::widen(waiting_read& x, time_point now) {
  auto widest = cache_.range_at(x.range).interest;
  if (now < prefixes_until_)
    widest = {.keys = prefixes_.ranges().at(x.read.prefix), .previous = true};
  for (const auto id : cache_.ranges_covering(widest)) {
    const auto& range = cache_.range_at(id);
    if (!range.is_busy && range.interest.keys.covers(widest.keys)
        && range.interest.previous >= widest.previous
        && first_waiting(id, 0, x.read.window.first) != nullptr)
      widest = range.interest;
  }
  if (widest == cache_.range_at(x.range).interest)
    return;
  detach(x);
  attach(x, widest);
}

// Starts at the oldest read of the range from which one watch also reaches this one.
std::int64_t catch_up_pool::start_for(const waiting_read& x) {
  const auto& range = cache_.range_at(x.range);
  const auto first = x.read.window.first;
  auto lowest = range.is_busy ? first - join_distance + 1 : 0;
  for (const auto id : range.segments)
    if (const auto last = cache_.at(id).events.last(); last < first)
      lowest = std::max(lowest, last + 1);
  return first_waiting(x.range, lowest, first)->window.first;
}

// Prefers a catch-up whose readers are all stalled, then the oldest that has had its turn.
bool catch_up_pool::free_slot(time_point now, history_output& out) {
  if (catch_ups_.size() < slots())
    return true;
  auto victim = std::ranges::find_if(catch_ups_, [&](const auto& entry) {
    return now - entry.second.last_used >= reader_patience && entry.second.wanted == 0;
  });
  if (victim == catch_ups_.end())
    victim = std::ranges::find_if(catch_ups_, [&](const auto& entry) {
      return now - entry.second.started >= time_slice
             && !waiting_.contains(entry.second.started_for);
    });
  if (victim == catch_ups_.end())
    return false;
  stop(victim->first, out);
  return true;
}

void catch_up_pool::stop(std::uint64_t id, history_output& out) {
  for (const auto segment : catch_ups_.at(id).segments) {
    cache_.at(segment).stream_size = 0;
    cache_.at(segment).readers.clear();
  }
  out.stopped.push_back(id);
  catch_ups_.erase(id);
  must_schedule_ = true;
}

const history_read* catch_up_pool::first_waiting(range_id range, std::int64_t from,
                                                 std::int64_t to) const {
  const auto found = by_revision_.lower_bound({range, from, 0});
  if (found == by_revision_.end())
    return nullptr;
  const auto& [found_range, first, id] = *found;
  return found_range == range && first <= to ? &waiting_.at(id).read : nullptr;
}

// A segment ends where another of its range takes over.
std::int64_t catch_up_pool::reach_of(segment_id id) {
  const auto& own = cache_.at(id).events;
  const auto& range = cache_.range_at(cache_.at(id).range);
  auto reach = range.is_busy ? own.last() + join_distance : range.wanted;
  for (const auto each : range.segments) {
    const auto& other = cache_.at(each);
    if (other.events.last() > own.last() && (other.stream_size > 0 || is_large(each)))
      reach = std::min(reach, other.events.first() - 1);
  }
  return reach;
}

bool catch_up_pool::has_catch_up(const waiting_read& x) {
  const auto first = x.read.window.first;
  return std::ranges::any_of(cache_.range_at(x.range).segments, [&](segment_id id) {
    const auto& segment = cache_.at(id);
    return segment.stream_size > 0 && segment.events.last() < first && first <= reach_of(id);
  });
}

bool catch_up_pool::is_large(segment_id id) {
  return cache_.at(id).events.bytes() > pool_bytes_ / 16;
}

} // namespace troupe::relays
