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
  static constexpr const char* name = "watch.watcher";

  watcher_state(compact_actor& self, std::shared_ptr<const watcher_context> context,
                watcher_config config)
      : self_(self), context_(std::move(context)), config_(std::move(config)),
        position_(config_.registered ? cursor::registered_by_another() : cursor{}) {}

  void on(const watch_events& events) {
    term_ = std::max(term_, events.batch->term);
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
    term_ = std::max(term_, done.term);
    cursor_output out;
    position_.on_registered(done.published, done.floor, out);
    carry_out(out);
  }

  void on(const watch_order& order) {
    cursor_output out;
    switch (order.kind) {
    case watch_order::what::pause:
      config_.epoch = order.epoch;
      catching_up_ = false;
      position_.pause(out);
      break;
    case watch_order::what::resume:
      config_.epoch = order.epoch;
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

  void on(const progress_marker& marker) {
    caf::anon_send(context_->session,
                   marker_passed{config_.watch, config_.epoch, marker.round, position_.live()});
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
    caf::anon_send(context_->session,
                   watch_notice{kind, config_.watch, config_.epoch, revision, error});
  }

  void deliver(const cursor_events& x, event_span span) {
    const auto& events = x.events;
    // Clients resume from a header's revision, so only the last response of a catch-up may name
    // the store's, as etcd's does.
    const bool ends_catch_up =
      x.from_history && x.upto == position_.target() && span.last == events.size();
    response_frame frame{.watch = config_.watch,
                         .revision = ends_catch_up ? x.upto : events[span.last - 1].change.at.main,
                         .term = term_};
    watch_delivery delivery{.watch = config_.watch,
                            .epoch = config_.epoch,
                            .first = events[span.first].change.at.main,
                            .events = span.last - span.first,
                            .slot = config_.slot};
    if (!encode_events(events, config_.interest, context_->identity, frame,
                       config_.fragment ? context_->fragment_bytes : 0, delivery, span,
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
        span = next_response(x.events, config_.interest, span.last);
        deliver(x, span);
      }
    }
    if (out.drop)
      drop();
    if (out.enroll)
      caf::anon_send(context_->hub,
                     register_watches{{{config_.interest.unpack(), handle()}}, handle()});
    if (out.read)
      caf::anon_send(context_->history,
                     read_history{out.read->request, config_.interest.unpack(), out.read->first,
                                  out.read->last, history_part_bytes(*context_), handle(),
                                  /*encoded_only=*/true});
    if (out.ended)
      notify(watch_notice::what::ended, out.ended->floor, out.ended->error);
    else if (position_.live() && std::exchange(catching_up_, false))
      notify(watch_notice::what::caught_up);
  }

  compact_actor& self_;
  std::shared_ptr<const watcher_context> context_;
  watcher_config config_;
  cursor position_;
  /// The highest term received.
  term_t term_;
  /// The session is waiting for `caught_up`.
  bool catching_up_ = false;
};

} // namespace

watcher_actor spawn_watcher(caf::actor_system& system,
                            const std::shared_ptr<const watcher_context>& context,
                            watcher_config config) {
  using actor_type = typed_compact_actor<watcher_actor, watcher_state>;
  static_assert(sizeof(caf::actor_storage<actor_type>) <= max_watcher_bytes);
  return actor_type::spawn(system, context, std::move(config));
}

} // namespace troupe::watch
