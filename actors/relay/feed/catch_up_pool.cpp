#include "actors/relay/feed/catch_up_pool.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

namespace troupe::relays {

namespace {

/// A read waits for a catch-up that is at most this many revisions behind it.
constexpr std::int64_t join_distance = 1000;

/// A reader that has not asked for more in this time is stalled. It then holds back neither other
/// readers nor reads that wait for a slot.
constexpr std::chrono::milliseconds reader_patience{500};

/// How long a catch-up may keep its slot while other reads wait for one. Also how long its slower
/// readers may hold back the faster ones.
constexpr std::chrono::seconds time_slice{2};

/// How long a catch-up stays open for stalled readers.
constexpr std::chrono::seconds catch_up_idle_timeout{10};

/// A smaller pool may still use this much for large values, which slow clients read twice.
constexpr std::size_t min_pool_bytes = std::size_t{8} << 20;

/// A catch-up holds about this many responses beyond its buffer: the one that filled it, one that
/// may overflow it, and one in gRPC's buffers.
constexpr std::size_t responses_per_catch_up = 3;

/// With more readers, their positions are examined only on ticks.
constexpr std::size_t few_readers = 64;

} // namespace

catch_up_pool::catch_up_pool(const feed_config& config)
    : max_catch_ups_(std::max<std::size_t>(config.max_catch_ups, 1)),
      pool_bytes_(max_catch_ups_ * config.catch_up_bytes),
      response_bytes_(std::max(config.catch_up_response_bytes, min_pool_bytes)),
      max_waiting_(config.max_waiting_reads) {}

std::size_t catch_up_pool::slots() const {
  return std::clamp<std::size_t>(response_bytes_ / (responses_per_catch_up * largest_response_ + 1),
                                 1, max_catch_ups_);
}

std::size_t catch_up_pool::buffer_bytes() const {
  return pool_bytes_ / slots();
}

void catch_up_pool::note_response_size(std::size_t bytes) {
  largest_response_ = std::max(largest_response_, bytes);
}

void catch_up_pool::add(history_read read, history_output& out) {
  if (waiting_.size() >= max_waiting_) {
    out.answers.push_back({.id = read.id, .error = errc::too_many_requests});
    return;
  }
  forget_reader(read.reader);
  if (catch_ups_.size() < slots() && !has_catch_up(read))
    must_schedule_ = true;
  const auto id = read.id;
  by_revision_.emplace(read.prefix, read.window.first, id);
  waiting_.emplace(id, std::move(read));
}

void catch_up_pool::forget_reader(std::uint64_t reader) {
  for (auto& [id, x] : catch_ups_)
    x.readers.erase(reader);
}

void catch_up_pool::on_events(std::uint64_t id, event_list events, std::int64_t through) {
  auto& x = catch_ups_.at(id);
  if (!events.empty()) {
    x.newest_event = events.back().change.at.main;
    x.may_overflow = false;
  }
  const auto before = x.buffer.bytes();
  x.buffer.append(std::move(events), through);
  note_response_size(x.buffer.bytes() - before);
}

void catch_up_pool::on_compacted(std::uint64_t id, std::int64_t compact_revision,
                                 history_output& out) {
  const auto prefix = catch_ups_.at(id).prefix;
  stop(id, out);
  while (const auto* read = first_waiting(prefix, 0, compact_revision - 1)) {
    out.answers.push_back({.id = read->id, .error = errc::compacted, .floor = compact_revision});
    remove(*read);
  }
}

void catch_up_pool::advance(time_point now, bool is_tick, history_output& out) {
  for (auto next = catch_ups_.begin(); next != catch_ups_.end();) {
    auto& [id, x] = *next++;
    if (!serve(x, now, out)) {
      out.more = true;
    } else if (next_read_of(x) == nullptr) {
      x.blocked_since.reset();
      if (x.readers.empty() || now - x.last_used >= catch_up_idle_timeout)
        stop(id, out);
    } else if (is_tick || x.readers.size() <= few_readers) {
      make_room(x, now);
    }
  }
  // The readers of the newest catch-ups queue again.
  while (catch_ups_.size() > slots())
    stop(catch_ups_.rbegin()->first, out);
  if (is_tick && catch_ups_.empty())
    largest_response_ -= largest_response_ / 256;
  if (std::exchange(must_schedule_, false) || is_tick)
    schedule(now, out);
}

// Returns false if it has left reads for the next step.
bool catch_up_pool::serve(catch_up& x, time_point now, history_output& out) {
  for (std::size_t i = 0; i < reads_per_step; ++i) {
    const auto* read = first_waiting(x.prefix, x.buffer.first(), x.buffer.last());
    if (read == nullptr)
      return true;
    auto found = x.buffer.read(read->interest, read->window);
    if (found.last < read->window.last)
      x.readers[read->reader] = {found.last + 1, now};
    x.last_used = now;
    out.answers.push_back({.id = read->id, .found = std::move(found)});
    remove(*read);
  }
  return false;
}

// Keeps the newer half of the buffer, because the watcher of a slow client resumes a little before
// the last part that it has read. For the same reason it keeps the newest block of large values, if
// the pool as a whole has room.
void catch_up_pool::make_room(catch_up& x, time_point now) {
  const auto limit = buffer_bytes();
  if (x.buffer.bytes() <= limit)
    return;
  if (!x.blocked_since)
    x.blocked_since = now;
  auto keep_from = std::numeric_limits<std::int64_t>::max();
  if (now - *x.blocked_since < time_slice)
    for (const auto& [reader, at] : x.readers)
      if (now - at.served < reader_patience)
        keep_from = std::min(keep_from, at.next);
  x.buffer.trim(limit / 2, std::min(keep_from, x.newest_event));
  x.may_overflow = keep_from >= x.newest_event && bytes() <= std::max(pool_bytes_, min_pool_bytes);
  if (!x.may_overflow)
    x.buffer.trim(limit / 2, keep_from);
  std::erase_if(x.readers, [&](const auto& entry) { return entry.second.next < x.buffer.first(); });
  if (x.may_overflow || x.buffer.bytes() <= limit)
    x.blocked_since.reset();
}

void catch_up_pool::schedule(time_point now, history_output& out) {
  for (const auto& [id, read] : waiting_) {
    if (has_catch_up(read))
      continue;
    if (!free_slot(now, out))
      return;
    const auto first =
      first_waiting(read.prefix, read.window.first - join_distance + 1, read.window.first)
        ->window.first;
    catch_ups_.emplace(++last_id_, catch_up{.prefix = read.prefix,
                                            .buffer = event_ring{first, buffer_bytes()},
                                            .started_for = id,
                                            .started = now,
                                            .last_used = now});
    out.started.push_back({last_id_, read.prefix, first});
  }
}

// Prefers a catch-up whose readers are all stalled, then the oldest that has had its turn.
bool catch_up_pool::free_slot(time_point now, history_output& out) {
  if (catch_ups_.size() < slots())
    return true;
  auto victim = std::ranges::find_if(catch_ups_, [&](const auto& entry) {
    return now - entry.second.last_used >= reader_patience && next_read_of(entry.second) == nullptr;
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
  out.stopped.push_back(id);
  catch_ups_.erase(id);
  must_schedule_ = true;
}

const history_read* catch_up_pool::first_waiting(std::size_t prefix, std::int64_t from,
                                                 std::int64_t to) const {
  const auto found = by_revision_.lower_bound({prefix, from, 0});
  if (found == by_revision_.end())
    return nullptr;
  const auto& [found_prefix, first, id] = *found;
  return found_prefix == prefix && first <= to ? &waiting_.at(id) : nullptr;
}

const history_read* catch_up_pool::next_read_of(const catch_up& x) const {
  return first_waiting(x.prefix, x.buffer.first(), x.buffer.last() + join_distance);
}

bool catch_up_pool::has_catch_up(const history_read& read) const {
  return std::ranges::any_of(catch_ups_, [&](const auto& entry) {
    const auto& x = entry.second;
    return x.prefix == read.prefix && x.buffer.first() <= read.window.first
           && read.window.first <= x.buffer.last() + join_distance;
  });
}

void catch_up_pool::remove(const history_read& read) {
  const auto id = read.id;
  by_revision_.erase({read.prefix, read.window.first, id});
  waiting_.erase(id);
}

bool catch_up_pool::is_paused(std::uint64_t id) const {
  const auto& x = catch_ups_.at(id);
  return x.buffer.bytes() > buffer_bytes() && !x.may_overflow;
}

std::int64_t catch_up_pool::wanted_revision(std::uint64_t id) const {
  const auto* read = next_read_of(catch_ups_.at(id));
  return read == nullptr ? 0 : read->window.first;
}

std::size_t catch_up_pool::bytes() const {
  std::size_t total = 0;
  for (const auto& [id, x] : catch_ups_)
    total += x.buffer.bytes();
  return total;
}

} // namespace troupe::relays
