// The part of session_core that lets a `watch_authority` decide who may watch. A create request,
// and every message behind it, waits for the verdict.

#include "actors/watch/session/session_core.hpp"
#include "messages/ensure.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::watch {

void session_core::defer(const call_event& event, session_output& out) {
  deferred_.queued.push_back(event);
  deferred_.queued_bytes += sizeof(event) + event.body.size();
  if (deferred_.queued_bytes > limits_.max_deferred_bytes && !deferred_.asked.empty()) {
    out.answers.add(refuse_with(call_, errc::too_many_requests));
    end(out);
  }
}

void session_core::ask_authority(session_output& out) {
  if (deferred_.queued.empty() || !deferred_.asked.empty())
    return;
  deferred_.queued_bytes = 0;
  request_access step;
  for (auto& event : std::exchange(deferred_.queued, {})) {
    if (over_)
      return;
    // These are the requests for which `take_verdict` uses a verdict.
    if (service::parse_streamed(request_, event.body.view()).error == errc::none
        && request_.has_create_request() && request_.create_request().start_revision() >= 0) {
      if (auto keys = interest_of(request_.create_request()).keys; !keys.empty())
        step.ranges.push_back(std::move(keys));
    }
    if (step.ranges.empty())
      on_message(event, out);
    else
      deferred_.asked.push_back(std::move(event));
  }
  if (step.ranges.empty())
    return;
  step.metadata = deferred_.asked.front().metadata;
  out.steps.emplace_back(std::move(step));
}

const char* session_core::take_verdict(const mvcc::key_range& keys, session_output& out) {
  if (keys.empty())
    return nullptr; // The caller refuses it.
  ensure(!deferred_.verdicts.empty(), "every watch range has a permission result");
  const auto verdict = deferred_.verdicts.front();
  deferred_.verdicts = deferred_.verdicts.subspan(1);
  if (verdict != errc::none)
    return cancel_reason_of(verdict);
  // The request may still be refused for another reason.
  out.released.push_back(keys);
  return nullptr;
}

void session_core::on_access(const access_update& update, session_output& out) {
  if (over_)
    return;
  switch (update.kind) {
  case access_update::what::decided:
    deferred_.verdicts = update.verdicts;
    for (const auto& event : std::exchange(deferred_.asked, {}))
      if (!over_)
        on_message(event, out);
    deferred_.verdicts = {};
    ask_authority(out);
    enroll_collected(out);
    confirm_silence(out);
    break;
  case access_update::what::revoked:
    cancel_revoked(update, out);
    break;
  case access_update::what::ended:
    out.answers.add(
      refuse_with(call_, update.error, update.detail != nullptr ? update.detail : ""));
    end(out);
    break;
  }
}

void session_core::cancel_revoked(const access_update& update, session_output& out) {
  const auto less = [](const mvcc::key_range& x, const mvcc::key_range& y) {
    return std::tie(x.begin, x.end) < std::tie(y.begin, y.end);
  };
  auto revoked = update.ranges;
  std::ranges::sort(revoked, less);
  std::vector<std::int64_t> forbidden;
  for (const auto& [id, open] : watches_)
    if (revoked.empty()
        || std::ranges::binary_search(revoked, ranges_[open.slot].unpack().keys, less))
      forbidden.push_back(id);
  for (const auto id : forbidden)
    forget(id, out, true, cancel_reason_of(update.error));
  resume_some(out);
}

} // namespace troupe::watch
