#include "actors/relay/feed/feed_core.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

feed_core::feed_core(const feed_config& config, std::size_t prefixes, std::int64_t start)
    : ring_bytes_(config.ring_bytes),
      // The hub takes previous values from the ring when it sends an event.
      max_unsent_bytes_(std::min(config.backlog_bytes, config.ring_bytes / 2)),
      max_merge_bytes_(config.backlog_bytes / prefixes), max_early_reads_(config.max_waiting_reads),
      merger_(prefixes, start),
      // Revision 1 never has events.
      ring_(start == 1 ? 1 : start + 1, config.ring_bytes), catch_ups_(config) {
  ring_.append({}, start);
}

void feed_core::on_events(std::size_t prefix, event_list events, std::int64_t through,
                          feed_output& out) {
  merger_.add(prefix, std::move(events), through);
  publish(out);
}

void feed_core::on_compacted(std::int64_t compact_revision, feed_output& out) {
  const auto lost_through = compact_revision - 1;
  if (lost_through <= published())
    return;
  out.publications.push_back({.first = published() + 1, .last = lost_through, .lost = true});
  ring_ = event_ring{compact_revision, ring_bytes_};
  merger_.skip(lost_through);
  publish(out);
}

void feed_core::publish(feed_output& out) {
  const auto through = merger_.complete();
  if (through == published())
    return;
  auto events = merger_.take();
  auto& next = out.publications.emplace_back(
    feed_output::publication{.first = published() + 1, .last = through});
  next.events.reserve(events.size());
  for (const auto& event : events) {
    next.events.push_back(event.change);
    const auto bytes = footprint_of(event);
    unsent_bytes_ += bytes;
    catch_ups_.note_response_size(bytes);
  }
  ring_.append(std::move(events), through);
  ring_.trim(ring_bytes_);
  request_flush(out);
}

void feed_core::on_hub_flushed(feed_output& out) {
  unsent_bytes_ -= std::exchange(flushing_bytes_, 0);
  request_flush(out);
}

void feed_core::request_flush(feed_output& out) {
  if (flushing_bytes_ > 0 || unsent_bytes_ <= max_unsent_bytes_ / 4)
    return;
  flushing_bytes_ = unsent_bytes_;
  out.flush_hub = true;
}

void feed_core::read(history_read request, feed_output& out) {
  const auto first = request.window.first;
  auto& answers = out.history.answers;
  if (first < ring_.first()) {
    // A catch-up can be ahead of the hub, whose progress must not be below a delivered event.
    request.window.last = std::min(request.window.last, published());
    catch_ups_.add(std::move(request), out.history);
    return;
  }
  if (first <= published()) {
    answers.push_back({.id = request.id, .found = ring_.read(request.interest, request.window)});
    ring_.trim(ring_bytes_);
  } else if (early_reads_.size() < max_early_reads_) {
    early_reads_.emplace(first, std::move(request));
  } else {
    answers.push_back({.id = request.id, .error = errc::too_many_requests});
  }
}

void feed_core::fill_previous(watch::event_batch& batch,
                              const std::vector<std::uint32_t>& which) const {
  for (const auto position : which) {
    auto& event = batch.events[position];
    if (const auto* stored = ring_.find(event.change.at)) {
      event.previous = stored->previous;
      event.encoded_with_previous = stored->encoded_with_previous;
    }
  }
}

void feed_core::advance(time_point now, bool is_tick, feed_output& out) {
  const auto has_due_read = [this] {
    return !early_reads_.empty() && early_reads_.begin()->first <= published();
  };
  for (std::size_t i = 0; i < reads_per_step && has_due_read(); ++i)
    read(std::move(early_reads_.extract(early_reads_.begin()).mapped()), out);
  if (has_due_read())
    out.history.more = true;
  catch_ups_.note_ring(ring_.first(), ring_bytes_ - std::min(ring_bytes_, ring_.bytes()));
  catch_ups_.advance(now, is_tick, out.history);
}

bool feed_core::is_paused(std::size_t prefix) const {
  return unsent_bytes_ > max_unsent_bytes_ || merger_.bytes(prefix) > max_merge_bytes_;
}

// The progress of another prefix does not count: under a steady load of writes outside the
// prefixes, their watches would ask for progress in turns forever.
std::int64_t feed_core::wanted_revision() const {
  return std::max(merger_.newest_event(), early_reads_.empty() ? 0 : early_reads_.rbegin()->first);
}

} // namespace troupe::relays
