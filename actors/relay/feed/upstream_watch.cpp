#include "actors/relay/feed/upstream_watch.hpp"

#include "actors/runtime/log/log.hpp"
#include "actors/watch/watch_interest.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

namespace {

constexpr std::chrono::seconds refusal_delay{1};

/// Covers an election, during which members hold new watches back.
constexpr std::chrono::seconds interruption_grace{3};

/// Doubles with each stall in a row, because a long history or a huge transaction takes its time.
constexpr std::chrono::seconds first_stall_timeout{5};
constexpr std::chrono::minutes max_stall_timeout{5};

/// Extends the timeout while the stream's own member answers reads. That member is probably busy
/// with a large response, and would have to begin it again.
constexpr int responsive_member_factor = 12;

/// A watch that is behind and does not advance for this long is reported as not working.
constexpr std::chrono::seconds max_silence{30};

/// A server ignores progress requests while a watch catches up, so they are repeated.
constexpr std::chrono::milliseconds progress_retry_delay{50};

/// A watch of all keys has an event in every revision, and so rarely needs a progress request.
constexpr std::chrono::milliseconds all_keys_progress_delay{500};

/// The average size of a response's revisions from which a watch needs fragments.
constexpr std::size_t large_revision_bytes = std::size_t{16} << 10;

/// etcd is slow to make a fragment of this many events, which are then at most this large.
constexpr std::size_t many_events = 2000;
constexpr std::size_t small_event_bytes = 1024;

} // namespace

std::string request_key_of(const mvcc::key_range& keys) {
  return keys.begin.empty() ? std::string(1, '\0') : keys.begin;
}

upstream_watch::upstream_watch(clients::connection& upstream, upstream_monitor& monitor,
                               std::vector<upstream_range> ranges, fragments initially,
                               std::function<void(update&&)> on_update)
    : upstream_(upstream), monitor_(monitor), ranges_(std::move(ranges)),
      on_update_(std::move(on_update)), fragments_(initially), stall_timeout_(first_stall_timeout) {
  advance_all(0);
  open();
}

void upstream_watch::advance_all(std::int64_t through) {
  for (auto& range : ranges_)
    range.first = std::max(range.first, through + 1);
  through_ = std::ranges::min_element(ranges_, {}, &upstream_range::first)->first - 1;
}

void upstream_watch::open() {
  std::vector<clients::wire::watch_request> requests;
  for (const auto& [keys, first, previous] : ranges_) {
    auto& request = requests.emplace_back();
    request.keys.key = request_key_of(keys);
    if (!keys.single())
      request.keys.range_end = keys.end.value_or(std::string(1, '\0'));
    request.start_revision = first;
    request.with_previous = previous;
    request.filters = {watch::no_skips_filter};
    request.fragment = fragments_ == fragments::on;
  }
  watch_ = clients::start_watches(
    upstream_, std::move(requests),
    {.on_response = [this](clients::wire::watch_response&& response) { on_response(response); },
     .on_end = [this](const auto& status, const auto& canceled) { on_end(status, canceled); },
     .on_created = [this](const auto& header) { on_created(header); },
     .on_interrupted =
       [this](const clients::call_status& status) {
         mark_down(status.connection_problem.empty() ? status.message : status.connection_problem);
         notify({});
       }});
}

void upstream_watch::close(std::string reason, std::chrono::nanoseconds delay) {
  mark_down(std::move(reason));
  watch_.reset();
  stalled_since_.reset();
  reopen_at_ = upstream_.loop().now() + delay;
}

void upstream_watch::choose_fragments(const event_list& events) {
  std::size_t bytes = 0;
  std::size_t revisions = 0;
  for (const auto& event : events) {
    bytes += event.encoded_with_previous.size();
    revisions += event.change.at.sub == 0 ? 1 : 0;
  }
  const bool has_small_events = bytes <= events.size() * small_event_bytes;
  auto wanted = fragments_;
  if (!has_small_events && bytes > revisions * large_revision_bytes)
    wanted = fragments::on;
  else if (has_small_events && events.size() >= many_events)
    wanted = fragments::off;
  if (std::exchange(fragments_, wanted) == wanted)
    return;
  was_created_ = false; // The next stream does not count as a reconnect.
  close("the size of its events calls for a new stream", {});
}

void upstream_watch::mark_down(std::string reason) {
  if (reason.empty())
    reason = "the stream was lost";
  if (problem_.empty()) {
    report_problem_at_ = upstream_.loop().now() + interruption_grace;
    log::info(
      "upstream watch was interrupted",
      {{"prefix", ranges_.front().keys.begin}, {"next-revision", through_ + 1}, {"error", reason}});
  }
  problem_ = std::move(reason);
  verification_.reset();
}

void upstream_watch::on_created(const clients::wire::response_header& header) {
  watch_->pause();
  verification_ =
    monitor_.on_watch_created(clients::generated<etcdserverpb::ResponseHeader>(header));
  member_ = header.member;
  stalled_since_.reset();
  notify({.created = true, .reconnected = std::exchange(was_created_, true)});
}

void upstream_watch::on_response(clients::wire::watch_response& response) {
  auto events = take_events(response);
  const auto through = events.empty() ? response.header.revision : events.back().change.at.main;
  if (through <= through_)
    return;
  const auto range = ranges_.size() > 1 ? static_cast<std::size_t>(response.watch_id) : 0;
  if (!events.empty())
    ranges_.at(range).first = through + 1;
  advance_all(events.empty() ? through : 0);
  stalled_since_.reset();
  silent_since_.reset();
  stall_timeout_ = first_stall_timeout;
  const bool is_unproven = events.empty() && watch_->has_unordered_progress();
  if (events.empty() || through_ >= progress_target_)
    next_progress_request_ = time_point::min();
  monitor_.on_watch_response(clients::generated<etcdserverpb::ResponseHeader>(response.header),
                             events);
  if (ranges_.size() == 1)
    choose_fragments(events);
  notify(
    {.events = std::move(events), .range = range, .through = through, .is_unproven = is_unproven});
}

void upstream_watch::on_end(const clients::call_status& status,
                            const clients::wire::watch_response& canceled) {
  const auto compact_revision = canceled.compact_revision;
  if (compact_revision > through_ + 1) {
    close("revision " + std::to_string(through_ + 1) + " has been compacted", {});
    advance_all(compact_revision - 1);
    notify({.compact_revision = compact_revision});
    return;
  }
  close("the upstream refused it: " + (status.ok() ? canceled.cancel_reason : status.message),
        refusal_delay);
  notify({});
}

void upstream_watch::notify(update news) const {
  const auto handler = on_update_;
  handler(std::move(news));
}

void upstream_watch::steer(bool paused, std::int64_t wanted_revision, time_point now) {
  if (!watch_ && now < reopen_at_)
    return;
  if (!watch_)
    open();
  const bool verified = verification_ && monitor_.is_verified(*verification_);
  if (verified)
    problem_.clear();
  if (verified && !paused)
    watch_->resume();
  else
    watch_->pause();

  if (paused || through_ >= wanted_revision)
    silent_since_.reset();
  else if (!silent_since_)
    silent_since_ = now;

  const bool behind = verified && !paused && through_ < wanted_revision;
  // While reads fail too, another stream would not do better.
  const bool stalled = (behind || !verification_) && monitor_.problem().empty();
  if (!stalled)
    stalled_since_.reset();
  else if (!stalled_since_)
    stalled_since_ = now;
  const auto stalled_for = now - stalled_since_.value_or(now);
  const bool is_responsive = behind && member_ == monitor_.header().member_id();
  const auto timeout = stall_timeout_ * (is_responsive ? responsive_member_factor : 1);
  if (stalled_for >= timeout) {
    close("it has not advanced for " + log::show(timeout), {});
    if (is_responsive)
      fragments_ = fragments::off;
    stall_timeout_ = std::min<std::chrono::nanoseconds>(2 * stall_timeout_, max_stall_timeout);
    return;
  }
  const bool has_all_keys = ranges_.size() == 1 && ranges_.front().keys == mvcc::key_range{};
  if (behind && now >= next_progress_request_
      && (!has_all_keys || stalled_for >= all_keys_progress_delay)) {
    next_progress_request_ = now + progress_retry_delay;
    progress_target_ = wanted_revision;
    watch_->request_progress();
  }
}

bool upstream_watch::lacks_progress(time_point now) const {
  return watch_
         && (watch_->has_unordered_progress()
             || (is_working() && !monitor_.has_seen_progress()
                 && now - stalled_since_.value_or(now) >= max_silence / 2));
}

std::string upstream_watch::problem(time_point now) const {
  if (problem_ == not_connected)
    return problem_;
  const bool is_down = !problem_.empty() && now >= report_problem_at_;
  if (!is_down && now - silent_since_.value_or(now) < max_silence)
    return {};
  return "cannot watch the prefix \"" + ranges_.front().keys.begin + "\" upstream: "
         + (is_down ? problem_ : "it is behind and has not advanced for " + log::show(max_silence));
}

} // namespace troupe::relays
