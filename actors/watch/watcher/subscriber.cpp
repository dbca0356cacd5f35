#include "actors/watch/watcher/subscriber.hpp"

#include "actors/scheduler/compact_actor.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <optional>
#include <utility>

namespace troupe::watch {

namespace {

class subscriber_state {
public:
  subscriber_state(compact_actor& self, hub_actor hub, history_actor history,
                   std::shared_ptr<subscriber_sink> sink, watch_interest interest,
                   std::int64_t start_revision)
      : self_{self}, sink_{std::move(sink)}, hub_{std::move(hub)}, history_{std::move(history)},
        interest_{std::move(interest)} {
    cursor_output registration; // sent by `spawn_subscriber`
    position_.resume(start_revision, registration);
  }

  void on(const watch_events& events) {
    cursor_output out;
    if (position_.live() && sink_->must_wait(/*for_history=*/false)) {
      paused_at_ = std::max(position_.next(), events.batch->first);
      position_.pause(out);
    } else {
      position_.on_live(events, out);
    }
    carry_out(out);
  }

  void on(const history_part& part) {
    cursor_output out;
    position_.on_history(part.request, part.events, part.last, part.error, part.floor, out);
    carry_out(out);
  }

  void on(const watches_registered& done) {
    cursor_output out;
    position_.on_registered(done.published, done.floor, out);
    carry_out(out);
  }

  void on(sink_drained) {
    cursor_output out;
    out.read = std::exchange(deferred_read_, std::nullopt);
    if (paused_at_ > 0)
      position_.resume(std::exchange(paused_at_, 0), out);
    carry_out(out);
  }

  void on_exit_request() {
    drop();
    sink_->on_exit(std::max(position_.next(), paused_at_));
  }

  void on_failure(const caf::error&) {
    drop();
    sink_->end({.error = errc::internal});
  }

private:
  watcher_face handle() {
    return self_.handle<watcher_face>();
  }

  void drop() {
    caf::anon_send(hub_, drop_watches{{handle()}, {}});
  }

  void carry_out(const cursor_output& out) {
    for (const auto& x : out.events)
      sink_->deliver(x.events);
    if (out.drop)
      drop();
    if (out.enroll)
      caf::anon_send(hub_, register_watches{{{interest_, handle()}}, handle()});
    if (out.read && sink_->must_wait(/*for_history=*/true))
      deferred_read_ = out.read;
    else if (out.read)
      caf::anon_send(history_, read_history{.request = out.read->request,
                                            .interest = interest_,
                                            .first = out.read->first,
                                            .last = out.read->last,
                                            .reply_to = handle()});
    if (out.ended) {
      sink_->end(*out.ended);
      self_.quit();
    }
  }

  compact_actor& self_;
  std::shared_ptr<subscriber_sink> sink_;
  cursor position_;
  hub_actor hub_;
  history_actor history_;
  watch_interest interest_;
  /// These wait for `sink_drained`: the first revision that was left out (0: none), or a read.
  std::int64_t paused_at_ = 0;
  std::optional<cursor_output::reading> deferred_read_;
};

} // namespace

subscriber_actor spawn_subscriber(const hub_actor& hub, const history_actor& history,
                                  std::shared_ptr<subscriber_sink> sink, watch_interest interest,
                                  std::int64_t start_revision) {
  auto actor = typed_compact_actor<subscriber_actor, subscriber_state>::spawn(
    hub->home_system(), hub, history, std::move(sink), interest, start_revision);
  caf::anon_send(hub, register_watches{{{std::move(interest), actor}}, actor});
  return actor;
}

} // namespace troupe::watch
