#include "actors/watch/session/session.hpp"

#include "actors/scheduler/compact_actor.hpp"

#include <algorithm>
#include <caf/make_counted.hpp>
#include <caf/send.hpp>
#include <chrono>
#include <utility>

namespace troupe::watch {

namespace {

class session_state {
public:
  session_state(compact_actor& self, const session_config& config)
      : self_(self), call_(config.call), keeper_(config.keeper),
        context_(caf::make_counted<shared_watcher_context>(
          watcher_context{.hub = config.hub,
                          .history = config.history,
                          .session = handle(),
                          .identity = config.identity,
                          .fragment_bytes = config.fragment_bytes,
                          .total_history_bytes = config.limits.budget->limit() / 4,
                          .meter = config.meter})),
        core_(config.call, config.identity, config.limits, config.meter) {}

  /// Runs one step of the core and carries its output out.
  template <class Message>
  void on(const Message& message) {
    const bool flush_comes = !out_.answers.empty();
    decide(message);
    for (auto& step : std::exchange(out_.steps, {}))
      std::visit([this](auto& x) { this->carry_out(x); }, step);
    if (!out_.released.empty())
      access_->release(std::exchange(out_.released, {}));
    if (out_.over) {
      flush();
      self_.quit();
    } else if (!flush_comes && !out_.answers.empty()) {
      // The responses to all messages that are waiting now leave together.
      if (self_.has_mail())
        caf::anon_send(handle(), flush_session{});
      else
        flush();
    }
  }

  void on_exit_request() {
    on(call_batch{{{.kind = call_event::what::cancel}}});
  }

  void on_failure(const caf::error& reason) {
    caf::anon_send(keeper_, watch_failed{reason});
  }

private:
  session_actor handle() {
    return self_.handle<session_actor>();
  }

  void decide(const watch_deliveries& news) {
    // Watchers add to the batch until it is taken, so the check must come after that.
    auto deliveries = news.batch->take();
    core_.check_permissions(out_);
    const auto& meter = context_->meter;
    const auto start = meter.now();
    std::uint64_t responses = 0;
    std::uint64_t events = 0;
    for (auto& delivery : deliveries) {
      responses += std::max<std::size_t>(delivery.piece.revisions.size(), 1);
      events += delivery.events;
      core_.on_delivery(std::move(delivery), out_);
    }
    meter->watches.sent(responses, events, meter.since(start));
  }

  void decide(const watch_notice& notice) {
    core_.on_notice(notice, out_);
  }

  void decide(const watch_failed& failed) {
    on_failure(failed.reason);
  }

  void decide(const call_batch& batch) {
    core_.on(batch.events, out_);
  }

  void decide(const watches_registered& done) {
    core_.on_registered(done.published, done.floor, done.term, out_);
  }

  void decide(const watches_dropped& done) {
    core_.on_dropped(done.published, done.term, out_);
  }

  void decide(const progress_point& point) {
    core_.on_progress_point(point.request, point.published, point.term, out_);
  }

  void decide(progress_due) {
    core_.on_progress_due(out_);
  }

  void decide(budget_check) {
    core_.on_budget_check(out_);
  }

  void decide(permissions_changed) {
    core_.check_permissions(out_);
  }

  void decide(const access_update& update) {
    core_.on_access(update, out_);
  }

  void decide(flush_session) {
    flush();
  }

  void carry_out(enroll_watches& step) {
    register_watches message;
    message.reply_to = handle();
    message.watches.reserve(step.watches.size());
    for (auto& x : step.watches) {
      auto watcher =
        spawn_watcher(self_.home_system(), context_,
                      {x.watch, x.epoch, x.interest, x.fragment, x.registered, x.slot});
      if (watchers_.size() <= x.slot)
        watchers_.resize(x.slot + 1);
      if (x.registered)
        message.watches.push_back({std::move(x.interest), watcher});
      watchers_[x.slot] = std::move(watcher);
    }
    caf::anon_send(context_->hub, std::move(message));
  }

  void carry_out(const end_watches& step) {
    drop_watches message;
    if (step.confirm)
      message.reply_to = handle();
    std::vector<watcher_actor> told;
    for (const auto& x : step.watches) {
      auto watcher = std::exchange(watchers_[x.slot], {});
      message.watchers.emplace_back(watcher);
      if (x.told)
        told.push_back(std::move(watcher));
    }
    caf::anon_send(context_->hub, std::move(message));
    for (const auto& watcher : told)
      caf::anon_send(watcher, watch_order{.kind = watch_order::what::end});
  }

  void carry_out(const order_watcher& step) {
    caf::anon_send(watchers_[step.slot], step.order);
  }

  void carry_out(const begin_round& step) {
    caf::anon_send(context_->hub, ask_progress{step.round, handle(), step.requested});
  }

  void carry_out(check_budget_later) {
    caf::delayed_anon_send(handle(), std::chrono::milliseconds{100}, budget_check{});
  }

  void carry_out(request_access& step) {
    if (!access_)
      access_ = core_.limits().authority->open(
        {.token = step.metadata ? step.metadata->token : std::string{}},
        [session = handle()](access_update update) { caf::anon_send(session, std::move(update)); });
    access_->request(std::move(step.ranges));
  }

  void flush() {
    auto charges = std::make_shared<output_charges>();
    charges->budget = core_.limits().budget;
    auto answers = core_.take_answers(out_, *charges);
    caf::anon_send(keeper_,
                   session_answers{call_, std::move(answers), out_.over, std::move(charges)});
  }

  compact_actor& self_;
  call_id call_;
  session_keeper keeper_;
  watcher_context_ptr context_;
  session_core core_;
  /// By slot.
  std::vector<watcher_actor> watchers_;
  /// Between messages, it has answers only while a `flush_session` is in the mailbox.
  session_output out_;
  /// Null until the first `request_access`.
  std::unique_ptr<access_holder> access_;
};

} // namespace

session_actor spawn_session(caf::actor_system& system, const session_config& config) {
  return typed_compact_actor<session_actor, session_state>::spawn(system, config);
}

} // namespace troupe::watch
