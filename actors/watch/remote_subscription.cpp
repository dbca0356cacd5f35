#include "actors/watch/remote_subscription.hpp"

#include "actors/runtime/callbacks/callback_queue.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/scheduler/random_node_id.hpp"

#include <algorithm>
#include <atomic>
#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/io/middleman.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <condition_variable>
#include <limits>
#include <mutex>
#include <set>
#include <utility>

namespace troupe::watch {

namespace {

using client_actor = remote_subscriber::extend<caf::reacts_to<progress_v1>,
                                               // From the callback queue, for the node.
                                               caf::reacts_to<credit_v1>>;

/// Lets `subscribe` wait for the node's first response. Thread-safe.
class start_waiter {
public:
  /// Waits a second at most, and not at all while an earlier start on `node` is overdue: the node
  /// may be stalled, or the caller may be the actor system's only worker.
  void wait(const subscription_face& node) {
    const auto* key = caf::actor_cast<caf::actor_control_block*>(node);
    std::unique_lock lock{mutex};
    if (!overdue_nodes().contains(key)
        && !changed_.wait_for(lock, std::chrono::seconds{1}, [this] { return finished_; })
        && overdue_nodes().insert(key).second)
      overdue_ = key;
  }

  /// The subscription has started or ended. Call it before dropping the node's handle.
  void finish() {
    const std::scoped_lock lock{mutex};
    finished_ = true;
    overdue_nodes().erase(std::exchange(overdue_, nullptr));
    changed_.notify_one();
  }

private:
  /// Never destroyed: a subscription may have static storage duration.
  static std::set<const void*>& overdue_nodes() {
    static auto& nodes = *new std::set<const void*>;
    return nodes;
  }

  static inline std::mutex mutex;

  std::condition_variable changed_;
  const void* overdue_ = nullptr;
  bool finished_ = false;
};

/// The callbacks of a subscription. The node's flow-control window bounds the queue.
class remote_callbacks final : public callback_queue {
public:
  explicit remote_callbacks(remote_calls calls) : calls_{std::move(calls)} {}

  /// The actor sets its handle when it starts and clears it when it exits, so that other threads
  /// never use an actor system that has ended. Returns false after `stop_actor`.
  bool set_actor(client_actor actor) {
    const std::scoped_lock lock{mutex_};
    actor_ = std::move(actor);
    return !stopped_;
  }

  void stop_actor() {
    const std::scoped_lock lock{mutex_};
    if (!std::exchange(stopped_, true) && actor_)
      caf::anon_send_exit(actor_, caf::exit_reason::user_shutdown);
  }

  void deliver(const started_v1& started) {
    start.finish();
    post([this, started] {
      if (calls_.on_started)
        calls_.on_started(started);
    });
  }

  void deliver(changes_v1 changes) {
    post([this, changes = std::move(changes)] {
      if (calls_.on_changes)
        calls_.on_changes(changes);
      const std::scoped_lock lock{mutex_};
      if (actor_)
        caf::anon_send(actor_, credit_v1{changes.number});
    });
  }

  /// Progress has no flow control, so it is dropped while an earlier one is queued.
  void deliver(const progress_v1& progress) {
    if (!progress_queued_.exchange(true))
      post([this, progress] {
        progress_queued_ = false;
        if (calls_.on_progress)
          calls_.on_progress(progress);
      });
  }

  void deliver(const lost_v1& lost) {
    start.finish();
    post([this, lost] { finish(lost); });
  }

  start_waiter start;

private:
  void finish(const lost_v1& lost) {
    close();
    if (calls_.on_lost)
      calls_.on_lost(lost);
  }

  void on_exception(const std::string&) override {
    finish({loss::failed});
  }

  void on_closed() override {
    stop_actor();
    calls_ = {};
  }

  remote_calls calls_;
  std::atomic<bool> progress_queued_ = false;
  /// Guards the members below.
  std::mutex mutex_;
  client_actor actor_;
  bool stopped_ = false;
};

struct client_state {
  client_state() = default;

  ~client_state() {
    if (calls) {
      calls->set_actor({});
      calls->start.finish();
    }
  }

  static inline const char* name = "watch.remote_subscriber";

  subscription_face node;
  std::shared_ptr<remote_callbacks> calls;
};

using client_pointer = client_actor::stateful_pointer<client_state>;

/// Every subscription gets progress messages. Without `on_progress`, they are rare.
std::uint32_t progress_interval_ms(const remote_calls& calls) {
  const auto interval = calls.on_progress ? calls.progress_interval : std::chrono::minutes{1};
  return static_cast<std::uint32_t>(
    std::clamp<std::int64_t>(interval.count(), 0, std::numeric_limits<std::uint32_t>::max()));
}

client_actor::behavior_type client(client_pointer self, const subscription_face& node,
                                   const subscribe_v3& wanted,
                                   const std::shared_ptr<remote_callbacks>& calls) {
  self->state.node = node;
  self->state.calls = calls;
  self->set_exception_handler(failure_of);
  self->set_exit_handler([self](const caf::exit_msg& message) {
    self->send(self->state.node, unsubscribe_v1{});
    self->demonitor(self->state.node.address());
    self->quit(message.reason);
  });
  self->set_down_handler(
    [self](const caf::down_msg&) { self->state.calls->deliver(lost_v1{loss::disconnected}); });
  self->monitor(node);
  self->set_error_handler(
    [self](const caf::error&) { self->state.calls->deliver(lost_v1{loss::disconnected}); });
  if (calls->set_actor(self))
    self->send(caf::actor_cast<caf::typed_actor<caf::reacts_to<subscribe_v3>>>(node), wanted);
  else
    self->send_exit(self->address(), caf::exit_reason::user_shutdown);
  return {
    [=](const started_v1& started) { self->state.calls->deliver(started); },
    [=](changes_v1& changes) { self->state.calls->deliver(std::move(changes)); },
    [=](const lost_v1& lost) { self->state.calls->deliver(lost); },
    [=](const progress_v1& reached) { self->state.calls->deliver(reached); },
    [=](const credit_v1& credit) { self->send(self->state.node, credit); },
  };
}

} // namespace

void prepare_subscriptions(caf::actor_system_config& config) {
  config.load<caf::io::middleman>();
  config.load<random_node_id>();
  register_messages(config);
}

subscription_face connect(caf::actor_system& system, const std::string& host, std::uint16_t port) {
  auto node = system.middleman().remote_actor<subscription_face>(host, port);
  if (!node)
    throw connect_error{"failed to connect to the subscription port at " + host + " port "
                        + std::to_string(port) + ": " + system.render(node.error())};
  return std::move(*node);
}

subscription subscribe(caf::actor_system& system, const subscription_face& node,
                       subscribe_v1 wanted, remote_calls calls) {
  return subscribe(system, node, std::move(wanted), std::move(calls), {});
}

subscription subscribe(caf::actor_system& system, const subscription_face& node,
                       subscribe_v1 wanted, remote_calls calls, credentials_v1 credentials) {
  const bool awaits_start = wanted.start_revision == 0 && node && node.node() != system.node();
  subscribe_v3 request{std::move(wanted), std::move(credentials), progress_interval_ms(calls)};
  const auto queue = std::make_shared<remote_callbacks>(std::move(calls));
  system.spawn(client, node, std::move(request), queue);
  if (awaits_start)
    queue->start.wait(node);
  return subscription{[queue] {
    queue->stop_actor();
    queue->close();
  }};
}

} // namespace troupe::watch
