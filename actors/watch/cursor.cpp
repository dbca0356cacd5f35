#include "actors/watch/cursor.hpp"

#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>

namespace troupe::watch {

namespace {

std::size_t bytes_of(const watch_events& events) {
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < events.size(); ++i) {
    const auto& event = events[i];
    bytes += event.change.kv.key.size() + event.change.kv.value.size();
    if (event.previous)
      bytes += event.previous->value.size();
  }
  return bytes;
}

} // namespace

cursor cursor::registered_by_another() {
  cursor result;
  result.mode_ = mode::live;
  return result;
}

void cursor::resume(std::int64_t from, cursor_output& out) {
  ensure(mode_ == mode::paused || mode_ == mode::ended, "only a paused or ended watch is resumed");
  next_ = from;
  enroll(out);
}

void cursor::pause(cursor_output& out) {
  if (mode_ == mode::paused || mode_ == mode::ended)
    return;
  catch_up_.reset();
  mode_ = mode::paused;
  out.drop = true;
}

void cursor::on_registered(std::int64_t published, std::int64_t floor, cursor_output& out) {
  ensure(unanswered_ > 0, "a watch hub response has a pending request");
  if (--unanswered_ > 0 || mode_ != mode::registering)
    return;
  if (next_ == 0)
    next_ = published + 1;
  if (next_ < floor) {
    end(errc::compacted, floor, out);
  } else if (next_ <= published) {
    catch_up_ = std::make_unique<catch_up>(catch_up{.target = published});
    read(out);
  } else {
    mode_ = mode::live;
  }
}

void cursor::on_live(const watch_events& live, cursor_output& out, const limits& bounds) {
  if (mode_ == mode::live && live.gap) {
    next_ = std::max(next_, live.batch->first);
    enroll(out);
  } else if (mode_ == mode::live) {
    deliver(live, live.batch->last, false, out);
  } else if (mode_ == mode::reading && !catch_up_->must_enroll) {
    keep(live, out, bounds);
  }
}

void cursor::on_history(std::uint64_t request, const watch_events& events, std::int64_t last,
                        errc error, std::int64_t floor, cursor_output& out) {
  if (mode_ != mode::reading || request != request_)
    return;
  if (error != errc::none) {
    end(error, floor, out);
    return;
  }
  ensure(last >= next_ && last <= catch_up_->target, "history events are in the requested range");
  deliver(events, last, true, out);
  if (next_ <= catch_up_->target) {
    read(out);
  } else if (catch_up_->must_enroll) {
    enroll(out);
  } else {
    mode_ = mode::live;
    for (const auto& kept : catch_up_->kept)
      deliver(kept, kept.batch->last, false, out);
    catch_up_.reset();
  }
}

void cursor::enroll(cursor_output& out) {
  catch_up_.reset();
  mode_ = mode::registering;
  has_enrolled_ = true;
  ++unanswered_;
  out.enroll = true;
}

void cursor::read(cursor_output& out) {
  mode_ = mode::reading;
  out.read = {++request_, next_, catch_up_->target};
}

void cursor::deliver(const watch_events& events, std::int64_t upto, bool from_history,
                     cursor_output& out) {
  if (upto < next_)
    return;
  if (events.batch && events.size() > 0) {
    bool all = events[0].change.at.main >= next_;
    auto wanted = all ? events : events_from(events, next_);
    if (wanted.size() > 0)
      out.events.push_back(
        {std::move(wanted), upto, from_history, from_history && upto == catch_up_->target});
  }
  next_ = upto + 1;
}

void cursor::keep(const watch_events& live, cursor_output& out, const limits& bounds) {
  // Sent before the registration: the history has it.
  if (live.batch->last <= catch_up_->target)
    return;
  auto bytes = catch_up_->kept_bytes + std::max(bytes_of(live), live.batch->change_bytes / 8);
  if (live.gap || catch_up_->kept.size() == bounds.kept_batches || bytes > bounds.kept_bytes) {
    *catch_up_ = {.target = catch_up_->target, .must_enroll = true};
    out.drop = true;
    return;
  }
  catch_up_->kept.push_back(live);
  catch_up_->kept_bytes = bytes;
}

void cursor::end(errc error, std::int64_t floor, cursor_output& out) {
  catch_up_.reset();
  mode_ = mode::ended;
  out.drop = true;
  out.ended = cursor_end{error, floor};
}

} // namespace troupe::watch
