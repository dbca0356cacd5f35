#include "actors/watch/session/session_core.hpp"
#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>

// Progress is told in rounds: the hub names a revision, each watcher passes a marker on behind all
// that it has delivered up to there, and the answer goes out when the last marker is back.

namespace troupe::watch {

namespace {

/// In answers that concern the whole stream.
constexpr std::int64_t no_watch = -1;

std::size_t bytes_of(const watch_delivery& delivery) {
  auto bytes = sizeof(delivery) + delivery.piece.bytes.size();
  for (const auto& piece : delivery.more)
    bytes += piece.bytes.size();
  return bytes;
}

} // namespace

void session_core::on_progress_due(session_output& out) {
  progress_due_ = true;
  start_round(out);
}

// One at a time: what comes meanwhile joins the next.
void session_core::start_round(session_output& out) {
  if (round_.runs || over_ || (progress_requests_ == 0 && !progress_due_))
    return;
  round_ = {.runs = true,
            .number = ++rounds_,
            .requests = std::exchange(progress_requests_, 0),
            .periodic = std::exchange(progress_due_, false)};
  out.steps.emplace_back(begin_round{round_.number, round_.requests > 0});
}

void session_core::on_progress_point(std::uint64_t round, std::int64_t published, term_t term,
                                     session_output& out) {
  if (over_)
    return;
  ensure(round_.runs && round == round_.number, "a progress response is for the current round");
  const auto start = meter_.now();
  term_ = term;
  round_.published = published;
  const auto newest = std::max(published, told_);
  bool whole_stream = round_.requests > 0 && behind_ == 0;
  for (const auto& [id, x] : watches_)
    whole_stream = whole_stream && x.from <= newest + 1; // else it begins in the future
  mark_watchers marks{{}, {round}};
  for (auto& [id, x] : watches_) {
    // Not before the revision that the answer to its creation named.
    x.due = round_.periodic && x.progress_notify && x.quiet && x.from <= published + 1;
    x.quiet = x.quiet || round_.periodic;
    if (x.now == state::live && (whole_stream || x.due)) {
      x.marked = true;
      marks.slots.push_back(x.slot);
    }
  }
  if (round_.periodic)
    meter_->watches.progress_duration.observe(meter_.since(start));
  round_.unpassed = marks.slots.size();
  round_.all_in_sync = round_.aligned = whole_stream && round_.unpassed > 0;
  if (marks.slots.empty())
    finish_round(out);
  else
    out.steps.emplace_back(std::move(marks));
}

void session_core::on_marker(const marker_passed& passed, session_output& out) {
  auto found = watches_.find(passed.watch);
  if (found == watches_.end() || !found->second.marked || passed.round != round_.number)
    return; // cancelled meanwhile: counted then
  auto& x = found->second;
  x.marked = false;
  bool in_sync = passed.in_sync && x.epoch == passed.epoch && x.now == state::live;
  round_.all_in_sync = round_.all_in_sync && in_sync;
  if (in_sync && x.due && x.quiet && !slow())
    answer(response(passed.watch, round_.published), out);
  if (--round_.unpassed == 0)
    finish_round(out);
}

void session_core::finish_round(session_output& out) {
  const bool in_sync = round_.all_in_sync && !watches_.empty() && behind_ == 0 && !slow();
  const bool overtaken = told_ > round_.published;
  const bool again = in_sync && overtaken && overtaken_ < limits_.max_overtaken;
  overtaken_ = again ? overtaken_ + 1 : 0;
  if (again)
    progress_requests_ += round_.requests;
  else if (in_sync && !overtaken)
    for (std::size_t i = 0; i < round_.requests; ++i)
      answer(response(no_watch, round_.published), out);
  else if (round_.requests > 0)
    silent_ = true;
  release_later(out);
  confirm_silence(out);
  round_.runs = round_.aligned = false;
  start_round(out);
}

void session_core::release_later(session_output& out) {
  if (later_.empty())
    return;
  round_.aligned = false;
  later_bytes_ = 0;
  for (auto& delivery : std::exchange(later_, {}))
    deliver(std::move(delivery), out);
}

void session_core::on_delivery(watch_delivery&& delivery, session_output& out) {
  if (!round_.aligned || delivery.first <= round_.published)
    return deliver(std::move(delivery), out);
  later_bytes_ += bytes_of(delivery);
  later_.push_back(std::move(delivery));
  if (later_bytes_ > limits_.max_unconfirmed_bytes)
    release_later(out);
}

} // namespace troupe::watch
