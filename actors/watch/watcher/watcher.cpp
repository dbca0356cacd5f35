#include "actors/watch/watcher/watcher.hpp"

#include "actors/scheduler/compact_actor.hpp"
#include "actors/watch/watcher/job_train.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <utility>

namespace troupe::watch {

namespace {

/// A watcher reads one part per round trip, so only large parts gain on a busy range. Together, the
/// parts of one stream should stay below its `session_limits::max_held_bytes`.
std::size_t history_part_bytes(const watcher_context& context) {
  constexpr std::size_t kib = 1024;
  const auto readers = static_cast<std::size_t>(
    std::max<std::int64_t>(context.meter->watches.slow_watches.value(), 1));
  return std::min(std::clamp(3072 * kib / readers, 128 * kib, 1024 * kib),
                  std::max(context.total_history_bytes / readers, 4 * kib));
}

class watcher_state {
public:
  watcher_state(compact_actor& self, watcher_context_ptr context, watcher_config config)
      : self_(self), context_(std::move(context)), watch_(config.watch), epoch_(config.epoch),
        position_(config.registered ? cursor::registered_by_another() : cursor{}),
        interest_(std::move(config.interest)), fragment_(config.fragment), slot_(config.slot) {}

  void on(const watch_events& events) {
    cursor_output out;
    if (events.gap && position_.live()) {
      // The session decides who reads when.
      auto from = std::max(position_.next(), events.batch->first);
      position_.pause(out);
      carry_out(out);
      notify(watch_notice::what::fell_behind, from);
    } else {
      position_.on_live(events, out);
      carry_out(out);
    }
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

  void on(const watch_order& order) {
    cursor_output out;
    switch (order.kind) {
    case watch_order::what::pause:
      epoch_ = order.epoch;
      catching_up_ = false;
      position_.pause(out);
      break;
    case watch_order::what::resume:
      epoch_ = order.epoch;
      catching_up_ = true;
      position_.resume(order.from, out);
      break;
    case watch_order::what::end:
      // The session drops only the registration that it made.
      if (position_.has_enrolled())
        drop();
      self_.quit();
      return;
    }
    carry_out(out);
  }

  void on_failure(const caf::error& reason) {
    caf::anon_send(context_->session, watch_failed{reason});
  }

private:
  watcher_face handle() {
    return self_.handle<watcher_face>();
  }

  void drop() {
    caf::anon_send(context_->hub, drop_watches{{handle()}, {}});
  }

  void notify(watch_notice::what kind, std::int64_t revision = 0, errc error = errc::none) {
    caf::anon_send(context_->session, watch_notice{kind, watch_, epoch_, revision, error});
  }

  void deliver(const cursor_events& x, event_span span) {
    const auto& events = x.events;
    // Clients resume from a header's revision, so only the last response of a catch-up may name
    // the store's, as etcd's does.
    const bool ends_catch_up = x.ends_history && span.last == events.size();
    response_frame frame{.watch = watch_,
                         .revision = ends_catch_up ? x.upto : events[span.last - 1].change.at.main,
                         .term = events.batch->term};
    watch_delivery delivery{.watch = watch_,
                            .epoch = epoch_,
                            .first = events[span.first].change.at.main,
                            .events = span.last - span.first,
                            .slot = slot_};
    if (!encode_events(events, interest_, context_->identity, frame,
                       fragment_ ? context_->fragment_bytes : 0, delivery, span,
                       x.from_history ? revision_grouping::joined
                                      : revision_grouping::one_response_each))
      return;
    if (auto* train = job_train::running())
      train->deliver(context_->session, std::move(delivery));
    else
      caf::anon_send(context_->session,
                     watch_deliveries{std::make_shared<delivery_batch>(std::move(delivery))});
  }

  void carry_out(const cursor_output& out) {
    for (const auto& x : out.events) {
      for (event_span span{0, 0}; span.last < x.events.size();) {
        span = next_response(x.events, interest_, span.last);
        deliver(x, span);
      }
    }
    if (out.drop)
      drop();
    if (out.enroll)
      caf::anon_send(context_->hub, register_watches{{{interest_, handle()}}, handle()});
    if (out.read)
      caf::anon_send(context_->history,
                     read_history{out.read->request, interest_.unpack(), out.read->first,
                                  out.read->last, history_part_bytes(*context_), handle(),
                                  /*encoded_only=*/true});
    if (out.ended)
      notify(watch_notice::what::ended, out.ended->floor, out.ended->error);
    else if (position_.live() && std::exchange(catching_up_, false))
      notify(watch_notice::what::caught_up);
  }

  compact_actor& self_;
  watcher_context_ptr context_;
  std::int64_t watch_;
  std::uint64_t epoch_;
  cursor position_;
  [[no_unique_address]] packed_interest interest_;
  bool fragment_;
  /// The session is waiting for `caught_up`.
  bool catching_up_ = false;
  std::uint32_t slot_;
};

} // namespace

watcher_actor spawn_watcher(caf::actor_system& system, const watcher_context_ptr& context,
                            watcher_config config) {
  using actor_type = typed_compact_actor<watcher_actor, watcher_state>;
  static_assert(sizeof(caf::actor_storage<actor_type>) <= max_watcher_bytes);
  return actor_type::spawn(system, context, std::move(config));
}

} // namespace troupe::watch
