// The part of session_core that reports progress. The hub's `progress_point` arrives after all live
// events up to its revision and before any later one, so no watcher needs to be asked.

#include "actors/watch/session/session_core.hpp"
#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>

namespace troupe::watch {

namespace {

/// In answers that concern the whole stream.
constexpr std::int64_t no_watch = -1;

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
            .number = round_.number + 1,
            .requests = std::exchange(progress_requests_, 0),
            .periodic = std::exchange(progress_due_, false)};
  out.steps.emplace_back(begin_round{round_.number, round_.requests > 0});
}

void session_core::on_progress_point(std::uint64_t round, std::int64_t published, term_t term,
                                     session_output& out) {
  if (over_)
    return;
  raise_term(term);
  // A creation or a catch-up may have shown the client a later revision.
  const bool overtaken = told_ > published;
  if (round == 0) {
    // While a request is open, the client would take this report for the response.
    const bool is_asked = progress_requests_ > 0 || (round_.runs && round_.requests > 0);
    if (!is_asked && !overtaken && published > reported_ && is_in_sync(published))
      report_progress(published, out);
    return;
  }
  ensure(round_.runs && round == round_.number, "a progress response is for the current round");
  if (round_.periodic)
    notify_quiet_watches(published, out);
  const bool in_sync = round_.requests > 0 && is_in_sync(std::max(published, told_));
  const bool again = in_sync && overtaken && overtaken_ < limits_.max_overtaken;
  overtaken_ = again ? overtaken_ + 1 : 0;
  if (again)
    progress_requests_ += round_.requests;
  else if (in_sync && !overtaken)
    for (std::size_t i = 0; i < round_.requests; ++i)
      report_progress(published, out);
  else if (round_.requests > 0)
    silent_ = true;
  confirm_silence(out);
  round_.runs = false;
  start_round(out);
}

bool session_core::is_in_sync(std::int64_t published) {
  if (behind_ > 0 || watches_.size() == creating_ || slow())
    return false;
  // The watch with the latest start may have been canceled.
  if (latest_start_ - 1 > published) {
    latest_start_ = 0;
    for (const auto& [id, x] : watches_)
      latest_start_ = std::max(latest_start_, x.from);
  }
  return latest_start_ - 1 <= published;
}

void session_core::report_progress(std::int64_t published, session_output& out) {
  reported_ = published;
  answer(response(no_watch, published), out);
}

void session_core::notify_quiet_watches(std::int64_t published, session_output& out) {
  const auto start = meter_.now();
  for (auto& [id, x] : watches_) {
    const bool was_quiet = std::exchange(x.quiet, true);
    // Not before the revision that the answer to its creation named.
    if (was_quiet && x.progress_notify && x.now == state::live && x.from - 1 <= published
        && !slow())
      answer(response(id, published), out);
  }
  meter_->watches.progress_duration.observe(meter_.since(start));
}

} // namespace troupe::watch
