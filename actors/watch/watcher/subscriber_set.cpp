#include "actors/watch/watcher/subscriber_set.hpp"

#include "actors/runtime/callback_scope.hpp"
#include "actors/runtime/callbacks/callback_queue.hpp"
#include "actors/watch/watcher/subscriber.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::watch {

namespace {

/// The memory of a queued callback, without its batch.
constexpr std::size_t queued_task_bytes = 128;

/// Estimates the memory of queued events. They keep their whole batch, which others share.
std::size_t backlog_cost(const watch_events& events) {
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < events.size(); ++i) {
    const auto& event = events[i];
    bytes += sizeof event + event.change.kv.key.size() + event.change.kv.value.size()
             + (event.previous ? event.previous->value.size() : 0);
  }
  return std::max(bytes, events.batch->change_bytes / 8);
}

} // namespace

/// One subscription. The caller of `start_after`, `start`, `stop` and `abort` holds the set's
/// mutex.
class subscriber_set::entry final : public callback_queue, public subscriber_sink {
public:
  entry(std::shared_ptr<subscriber_set> owner, watch_interest interest, std::int64_t start_revision,
        subscriber_callbacks calls)
      : owner_{std::move(owner)}, interest_{std::move(interest)}, calls_{std::move(calls)},
        next_{start_revision} {}

  ~entry() override {
    owner_->backlog_bytes_ -= queued_tasks_ * queued_task_bytes;
  }

  /// Fixes the start of a subscription "from now on", unless `revision` is 0.
  void start_after(std::int64_t revision) {
    if (next_ == 0 && revision > 0)
      next_ = revision + 1;
  }

  void start(const subscriber_source& source) {
    if (aborted_)
      return;
    if (next_ == 0)
      start_after(source.revision());
    actor_ = spawn_subscriber(source.hub, source.history, *place, interest_, next_);
  }

  void stop() {
    if (actor_)
      caf::anon_send_exit(std::exchange(actor_, nullptr), caf::exit_reason::user_shutdown);
  }

  void abort() {
    stop();
    if (!std::exchange(aborted_, true))
      end({.error = errc::unhealthy});
  }

  void deliver(const watch_events& events) override {
    const auto bytes = backlog_cost(events);
    backlog_bytes_ += bytes;
    ++queued_tasks_;
    owner_->backlog_bytes_ += queued_task_bytes;
    auto batch_charge = owner_->charge(events.batch, std::max(bytes, events.batch->change_bytes));
    post([this, events, bytes, batch_charge = std::move(batch_charge)] {
      // Only waiting events count, so that a subscriber that keeps up is never paused.
      backlog_bytes_ -= bytes;
      --queued_tasks_;
      owner_->backlog_bytes_ -= queued_task_bytes;
      if (calls_.on_events)
        calls_.on_events(events);
    });
  }

  void end(const cursor_end& reason) override {
    post([this, reason] { finish(reason); });
  }

  bool must_wait(bool for_history) override {
    const bool is_full =
      backlog_bytes_ >= max_backlog_bytes || owner_->backlog_bytes_ >= max_total_backlog_bytes;
    if (backlog_bytes_ == 0 || !(for_history || is_full))
      return false;
    post([this] {
      const std::scoped_lock lock{owner_->mutex_};
      if (actor_)
        caf::anon_send(actor_, sink_drained{});
    });
    return true;
  }

  void on_exit(std::int64_t next) override {
    next_ = next;
  }

  /// In `entries_`, until the last callback has returned.
  std::list<std::shared_ptr<entry>>::iterator place;

private:
  void finish(const cursor_end& reason) {
    close();
    if (calls_.on_end)
      calls_.on_end(reason);
  }

  void on_exception(const std::string&) override {
    finish({.error = errc::internal});
  }

  void on_closed() override {
    calls_ = {};
    const std::scoped_lock lock{owner_->mutex_};
    stop();
    owner_->entries_.erase(place);
  }

  const std::shared_ptr<subscriber_set> owner_;
  const watch_interest interest_;
  subscriber_callbacks calls_;
  /// The start revision of the next actor.
  std::atomic<std::int64_t> next_;
  std::atomic<std::size_t> backlog_bytes_ = 0;
  std::atomic<std::size_t> queued_tasks_ = 0;
  // Guarded by the set's mutex.
  subscriber_actor actor_;
  bool aborted_ = false;
};

std::shared_ptr<const void> subscriber_set::charge(const std::shared_ptr<const event_batch>& batch,
                                                   std::size_t bytes) {
  const std::scoped_lock lock{charges_mutex_};
  auto& known = charges_[batch.get()];
  auto result = known.lock();
  if (!result) {
    backlog_bytes_ += bytes;
    result.reset(batch.get(), [this, batch, bytes](const void*) {
      backlog_bytes_ -= bytes;
      const std::scoped_lock erasing{charges_mutex_};
      charges_.erase(batch.get());
    });
    known = result;
  }
  return result;
}

subscription subscriber_set::add(watch_interest interest, std::int64_t start_revision,
                                 subscriber_callbacks calls) {
  const auto added = std::make_shared<entry>(shared_from_this(), std::move(interest),
                                             start_revision, std::move(calls));
  const std::scoped_lock lock{mutex_};
  if (refusing_ || ended_)
    return {};
  added->place = entries_.insert(entries_.end(), added);
  if (source_.hub)
    added->start(source_);
  else
    added->start_after(suspended_at_);
  return subscription{[weak = std::weak_ptr{added}] {
    if (const auto alive = weak.lock())
      alive->close();
  }};
}

void subscriber_set::attach(subscriber_source source) {
  const std::scoped_lock lock{mutex_};
  if (ended_)
    return;
  source_ = std::move(source);
  refusing_ = false;
  for (const auto& each : entries_)
    each->start(source_);
}

void subscriber_set::suspend() {
  const std::scoped_lock lock{mutex_};
  if (source_.hub)
    suspended_at_ = std::exchange(source_, {}).revision();
  for (const auto& each : entries_)
    each->stop();
}

void subscriber_set::reset() {
  const std::scoped_lock lock{mutex_};
  source_ = {};
  suspended_at_ = 0;
  for (const auto& each : entries_)
    each->abort();
}

void subscriber_set::fail() {
  {
    const std::scoped_lock lock{mutex_};
    ended_ = true;
  }
  reset();
}

void subscriber_set::refuse() {
  {
    const std::scoped_lock lock{mutex_};
    refusing_ = true;
  }
  reset();
}

void subscriber_set::close(std::chrono::steady_clock::time_point start,
                           std::chrono::milliseconds drain) {
  using namespace std::chrono;
  while (backlog_bytes_ > 0 && !callback_scope::is_active()
         && floor<milliseconds>(steady_clock::now() - start) < drain)
    std::this_thread::sleep_for(1ms);
  std::unique_lock lock{mutex_};
  ended_ = true;
  const std::vector closing(entries_.begin(), entries_.end());
  lock.unlock();
  for (const auto& each : closing)
    each->cancel();
  for (const auto& each : closing)
    each->close();
}

} // namespace troupe::watch
