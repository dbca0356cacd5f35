#include "storage/requests/change_log.hpp"

#include "messages/stamp.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <optional>
#include <ranges>
#include <string>
#include <tuple>
#include <utility>

namespace troupe::read {

namespace {

using storage::family;

/// Limits the events that one page scans, at about 20,000, and with them its size.
constexpr std::uint64_t log_page_work = 20 << 20;
constexpr std::size_t log_page_bytes = 1 << 20;
constexpr int max_authors = 10'000;

void set_author(std::string_view encoded, bool shows_authors, troupepb::Author& author) {
  auto found = decode_stamp(encoded).value_or(stamp{});
  author.set_time_ms(found.time_ms);
  author.set_cause(static_cast<troupepb::Author::Cause>(found.why));
  if (shows_authors) {
    author.set_name(std::move(found.name));
    author.set_address(std::move(found.address));
  }
}

/// Empty if the revision has no stamp, or its events are compacted.
std::string stamp_of_revision(const mvcc::pinned& state, std::int64_t at) {
  std::string record;
  return state.view().get(family::events, mvcc::event_key{{at, 0}}.view(), record)
           ? std::string{mvcc::decode_event(record).stamp}
           : "";
}

/// Selects the last revision before the first one with a later time.
class time_search {
public:
  explicit time_search(const troupepb::FindRevisionRequest& request)
      : wanted_ms_{std::max<std::int64_t>(request.time_ms(), 0)}, now_ms_{request.now_ms()} {}

  /// Takes the revisions that have a stamp, in order.
  void add(std::int64_t at, std::int64_t time_ms) {
    if (time_ms > latest_ms_)
      std::tie(latest_, latest_ms_) = std::pair{at, time_ms};
    if (first_later_ == 0 && time_ms > wanted_ms_) {
      first_later_ = at;
      if (now_ms_ > 0 && time_ms - clock_error_ms > now_ms_)
        disputed_ = at;
    } else if (first_later_ == 0) {
      selected_ = at;
      disputed_ = latest_ms_ - time_ms > clock_error_ms ? latest_ : 0;
    } else if (time_ms <= wanted_ms_
               && std::max(latest_ms_ - wanted_ms_, wanted_ms_ - time_ms) > tolerance_ms) {
      disputed_ = latest_;
    }
  }

  troupepb::FindRevisionResponse finish(std::int64_t current,
                                        const mvcc::skipped_revisions& skipped) const {
    troupepb::FindRevisionResponse response;
    const auto next = first_later_ != 0 ? first_later_ : current + 1;
    response.set_first_later_revision(next);
    if (disputed_ != 0)
      response.set_problem(fmt::format(
        "revision {} has a later time than a newer one, or a future one; a clock was wrong",
        disputed_));
    else if (selected_ == 0)
      response.set_problem("the history has no earlier change with a time; it may be compacted");
    else if (const auto following = skipped.next_with_events(selected_ + 1); following != next)
      response.set_problem(fmt::format("the time of revision {} is unknown", following));
    else
      response.set_revision(selected_);
    return response;
  }

private:
  /// Changes this near to the time may fall on either side of it.
  static constexpr std::int64_t tolerance_ms = 1000;
  /// More than a write can wait between its stamp and its commit.
  static constexpr std::int64_t clock_error_ms = 60'000;

  const std::int64_t wanted_ms_;
  const std::int64_t now_ms_;
  std::int64_t latest_ = 0;
  std::int64_t latest_ms_ = 0;
  std::int64_t selected_ = 0;
  std::int64_t first_later_ = 0;
  std::int64_t disputed_ = 0;
};

} // namespace

troupepb::LogResponse read_change_log(const mvcc::pinned& state, const auth::range_set& readable,
                                      bool shows_authors, const troupepb::LogRequest& request,
                                      mvcc::scan_meter& meter) {
  troupepb::LogResponse response;
  response.set_compact_revision(state.state().compacted);
  response.set_shows_authors(shows_authors);
  const auto keys = mvcc::key_range::of(request.key(), request.range_end());
  const auto oldest = std::max<std::int64_t>(state.state().compacted, 1);
  const auto first =
    request.start_revision() < oldest
      ? revision{oldest, 0}
      : revision{request.start_revision(), std::max<std::int64_t>(request.skip(), 0)};
  const auto last = std::min(request.end_revision() > 0 ? request.end_revision() : INT64_MAX,
                             state.state().revision);
  if (const auto previous =
        mvcc::skipped_revisions::read(state.view()).last_with_events(first.main - 1);
      previous != first.main - 1)
    response.set_previous_revision(previous);
  if (first.main > last)
    return response;
  const auto work_limit = meter.work() + log_page_work;
  auto encoded = stamp_of_revision(state, first.main);
  std::size_t bytes = 0;
  troupepb::LogEntry* entry = nullptr;
  const auto add = [&](std::string_view position, std::string_view record) {
    const auto at = mvcc::decode_event_key(position);
    if (meter.work() >= work_limit || bytes >= log_page_bytes) {
      response.set_next_revision(at.main);
      response.set_next_skip(at.sub);
      return false;
    }
    meter.count(record.size());
    const auto event = mvcc::decode_event(record);
    if (at.sub == 0)
      encoded = event.stamp;
    if (!keys.contains(event.key) || !readable.contains(event.key))
      return true;
    if (entry == nullptr || entry->revision() != at.main) {
      entry = response.add_entries();
      entry->set_revision(at.main);
      set_author(encoded, shows_authors, *entry->mutable_author());
      bytes += encoded.size();
    }
    auto& change = *entry->add_changes();
    change.set_type(static_cast<troupepb::LogChange::Type>(event.kind));
    change.mutable_key()->assign(event.key);
    bytes += event.key.size();
    return true;
  };
  state.view().visit(family::events, mvcc::event_key{first}.view(),
                     mvcc::event_key{{last + 1, 0}}.view(), add);
  return response;
}

troupepb::AuthorsResponse read_authors(const mvcc::pinned& state, bool shows_authors,
                                       const troupepb::AuthorsRequest& request,
                                       mvcc::scan_meter& meter) {
  troupepb::AuthorsResponse response;
  const auto floor = state.state().compacted;
  std::string kept;
  mvcc::key_head head;
  if (floor > 0
      && state.view().heads().get_version(request.key(), floor, kept)
           == storage::read_view::found::yes)
    mvcc::decode_head(kept, head);
  for (const auto at : request.revisions() | std::views::take(max_authors)) {
    set_author(at == head.mod_revision ? std::string{mvcc::stamp_of_version(kept)}
                                       : stamp_of_revision(state, at),
               shows_authors, *response.add_authors());
    meter.add(0);
  }
  return response;
}

std::vector<revision_time> sample_revision_times(const mvcc::pinned& state) {
  const auto newest = state.state().revision;
  const auto resumed = mvcc::skipped_revisions::read(state.view()).last_resumed();
  const auto span = newest - std::max<std::int64_t>({state.state().compacted, resumed, 1});
  const auto step = (span / 100) + 1;
  std::vector<revision_time> result;
  for (auto left = span / step; left >= 0; --left)
    if (const auto at = newest - (left * step);
        const auto found = decode_stamp(stamp_of_revision(state, at)))
      result.push_back({at, std::max(found->time_ms, result.empty() ? 0 : result.back().time_ms)});
  return result;
}

troupepb::FindRevisionResponse find_revision(const mvcc::pinned& state,
                                             const troupepb::FindRevisionRequest& request,
                                             mvcc::scan_meter& meter) {
  time_search search{request};
  std::optional<std::string> rest{
    mvcc::event_key{{std::max<std::int64_t>(state.state().compacted, 1), 0}}.view()};
  const auto add = [&](std::string_view position, std::string_view record) {
    if (meter.is_pause_due()) {
      rest = position;
      return false;
    }
    meter.count(record.size());
    if (const auto found = decode_stamp(mvcc::decode_event(record).stamp))
      search.add(mvcc::decode_event_key(position).main, found->time_ms);
    return true;
  };
  for (; rest; meter.pause_if_due())
    state.view().visit(family::events, *std::exchange(rest, std::nullopt), std::nullopt, add);
  return search.finish(state.state().revision, mvcc::skipped_revisions::read(state.view()));
}

} // namespace troupe::read
