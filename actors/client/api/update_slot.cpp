#include "actors/client/api/running_call.hpp"
#include "actors/runtime/callbacks/callback_queue.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <troupe/client.hpp>
#include <utility>

namespace troupe {

namespace clients {

/// Hands the updates of a subscription from the event loop to a reader, one at a time. Thread-safe.
template <class Update>
class update_mailbox {
public:
  explicit update_mailbox(const std::shared_ptr<client_runtime>& runtime)
      : id{runtime->new_id()}, runtime_{runtime} {}

  /// Returns whether it has room for another update. Otherwise `take` acknowledges this one. The
  /// second place for changes spares a reader that keeps up from waking the loop for each.
  bool put(Update update) {
    bool has_room = false;
    change([&] {
      has_room = std::is_same_v<Update, kv::changes> && !update_;
      (update_ ? second_ : update_) = std::move(update);
      owes_acknowledgment_ = !has_room;
    });
    return has_room;
  }

  /// An update that has arrived stays readable, unless `discards`.
  void end(const kv::error& reason, bool discards = false) {
    change([&] { end_ = reason; });
    if (discards) {
      const std::scoped_lock lock{mutex_};
      update_.reset();
      second_.reset();
      end_ = reason;
    }
    started.set();
  }

  /// Returns why the subscription has ended, if it has and was never established.
  std::optional<kv::error> failure_to_start() {
    const std::scoped_lock lock{mutex_};
    return is_established_ ? std::nullopt : end_;
  }

  void establish() {
    change([&] { is_established_ = true; });
    started.set();
  }

  /// Returns no update after `timeout`.
  kv::expected<std::optional<Update>> take(std::chrono::milliseconds timeout,
                                           const std::stop_token& stop = {}) {
    std::unique_lock lock{mutex_};
    if (timeout.count() > 0)
      changed_.wait_for(lock, stop, bounded(timeout), [this] { return is_readable(); });
    if (stop.stop_requested())
      return std::unexpected{canceled_call()};
    if (!update_ && end_)
      return std::unexpected{*end_};
    auto result = std::exchange(update_, std::exchange(second_, std::nullopt));
    const bool acknowledges = std::exchange(owes_acknowledgment_, false);
    lock.unlock();
    if (const auto runtime = acknowledges ? runtime_.lock() : nullptr)
      runtime->acknowledge(id);
    if (result)
      result->subscription = {id.value};
    return result;
  }

  /// Calls `wake` once `take` has an update or an error, or when a later call replaces it. It must
  /// not block.
  void when_readable(std::function<void()> wake) {
    const std::scoped_lock lock{mutex_};
    if (!is_readable())
      std::swap(wake, wake_);
    if (wake)
      wake();
  }

  const operation_id id;
  /// Set when the subscription is established or has ended.
  completion_signal started;

private:
  bool is_readable() const {
    return update_ || end_;
  }

  void change(auto apply) {
    const std::scoped_lock lock{mutex_};
    if (end_)
      return;
    apply();
    changed_.notify_all();
    if (wake_ && is_readable())
      std::exchange(wake_, nullptr)();
  }

  const std::weak_ptr<client_runtime> runtime_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  bool is_established_ = false;
  bool owes_acknowledgment_ = false;
  std::optional<Update> update_, second_;
  std::optional<kv::error> end_;
  std::function<void()> wake_;
};

/// Reads a mailbox for the callbacks of `client::subscribe`.
template <class Update>
class update_callbacks final : public callback_queue {
public:
  void schedule() {
    mailbox->when_readable([this, weak = weak_from_this()] {
      if (const auto self = weak.lock())
        post([this] { deliver(); });
    });
  }

  std::shared_ptr<update_mailbox<Update>> mailbox;
  std::function<void(const Update&)> on_update;
  std::function<void(const kv::error&)> on_end;
  std::function<void()> unsubscribe;

private:
  void deliver() {
    const auto next = mailbox->take({});
    if (!next)
      return finish(next.error());
    if (*next)
      on_update(**next);
    schedule();
  }

  void finish(const kv::error& reason) {
    close();
    unsubscribe();
    if (on_end)
      on_end(reason);
  }

  void on_exception(const std::string& text) override {
    finish(kv::error{kv::error_code::canceled, "the callback threw an exception: " + text});
  }

  void on_closed() override {
    on_update = nullptr;
    on_end = nullptr;
    unsubscribe = nullptr;
  }
};

/// The state behind a `kv::subscription`.
template <class Update>
class update_slot {
public:
  template <class Request>
  update_slot(std::shared_ptr<client_runtime> client, const Request& request,
              client_runtime::own_timeout timeout = {})
      : runtime{std::move(client)}, mailbox{std::make_shared<update_mailbox<Update>>(runtime)} {
    runtime->subscribe(mailbox->id, request,
                       {.on_started = [to = mailbox] { to->establish(); },
                        .on_update =
                          [to = mailbox, from = runtime.get()](Update&& update) {
                            if (to->put(std::move(update)))
                              from->acknowledge(to->id);
                          },
                        .on_end = [to = mailbox](const kv::error& reason) { to->end(reason); }},
                       timeout);
  }

  ~update_slot() {
    if (callbacks)
      callbacks->close();
    runtime->cancel(mailbox->id);
  }

  update_slot(const update_slot&) = delete;
  update_slot& operator=(const update_slot&) = delete;

  void cancel() {
    runtime->cancel(mailbox->id);
    mailbox->end(kv::error{kv::error_code::canceled, "the subscription was canceled"}, true);
  }

  const std::shared_ptr<client_runtime> runtime;
  const std::shared_ptr<update_mailbox<Update>> mailbox;
  std::shared_ptr<callback_queue> callbacks;
};

} // namespace clients

namespace kv {

template <class Update>
subscription<Update>::subscription(std::shared_ptr<clients::update_slot<Update>> slot)
    : slot_{std::move(slot)} {}

template <class Update>
std::optional<Update> subscription<Update>::next(std::chrono::milliseconds timeout,
                                                 const std::stop_token& stop) {
  auto update = clients::checked(slot_)->mailbox->take(timeout, stop);
  if (!update)
    throw error{update.error()};
  return *std::move(update);
}

template <class Update>
future<Update> subscription<Update>::async_next(const std::stop_token& stop) {
  struct wait : clients::completion_signal {
    std::stop_source canceled;
  };

  if (stop.stop_requested())
    return clients::canceled_future<Update>();
  const auto ready = std::make_shared<wait>();
  clients::checked(slot_)->mailbox->when_readable([ready] { ready->set(); });
  return clients::make_future<Update>(
    ready, stop,
    [ready] {
      ready->canceled.request_stop();
      ready->set();
    },
    [ready, slot = slot_] {
      return slot->mailbox->take({}, ready->canceled.get_token())
        .and_then([](std::optional<Update> update) -> expected<Update> {
          if (update)
            return *std::move(update);
          return std::unexpected{
            error{error_code::invalid_argument, "the subscription has another reader"}};
        });
    });
}

template <class Update>
void subscription<Update>::cancel() {
  clients::checked(slot_)->cancel();
}

template class subscription<changes>;
template class subscription<election_status>;
template class subscription<cluster_status>;
template class subscription<snapshot_part>;

} // namespace kv

template <class Request>
kv::future<kv::subscription<typename Request::update>>
client::start_subscription(const Request& request, const kv::call_options& options) const {
  using result = kv::subscription<typename Request::update>;
  if (options.stop.stop_requested())
    return clients::canceled_future<result>();
  const auto slot = std::make_shared<clients::update_slot<typename Request::update>>(
    clients::checked(runtime_), request, options.timeout);
  return clients::make_future<result>(
    {slot->mailbox, &slot->mailbox->started}, options.stop,
    [weak = std::weak_ptr{slot}] {
      if (const auto pending = weak.lock())
        pending->cancel();
    },
    [slot = slot] mutable -> kv::expected<result> {
      if (auto failure = slot->mailbox->failure_to_start())
        return std::unexpected{*std::move(failure)};
      return result{std::move(slot)};
    });
}

template <class Request>
kv::subscription<typename Request::update>
client::subscribe(const Request& request,
                  std::function<void(const typename Request::update&)> on_update,
                  std::function<void(const kv::error&)> on_end) const {
  using update = Request::update;
  if (!on_update)
    throw kv::error{kv::error_code::invalid_argument, "a subscription needs an on_update callback"};
  auto slot = std::make_shared<clients::update_slot<update>>(clients::checked(runtime_), request);
  const auto callbacks = std::make_shared<clients::update_callbacks<update>>();
  callbacks->mailbox = slot->mailbox;
  callbacks->on_update = std::move(on_update);
  callbacks->on_end = std::move(on_end);
  callbacks->unsubscribe = [runtime = runtime_, id = slot->mailbox->id] { runtime->cancel(id); };
  slot->callbacks = callbacks;
  callbacks->schedule();
  return kv::subscription<update>{std::move(slot)};
}

#define TROUPE_INSTANTIATE(name)                                                                   \
  template kv::future<kv::subscription<kv::name::update>> client::start_subscription(              \
    const kv::name&, const kv::call_options&) const;                                               \
  template kv::subscription<kv::name::update> client::subscribe(                                   \
    const kv::name&, std::function<void(const kv::name::update&)>,                                 \
    std::function<void(const kv::error&)>) const
TROUPE_INSTANTIATE(watch);
TROUPE_INSTANTIATE(follow);
TROUPE_INSTANTIATE(observe_election);
TROUPE_INSTANTIATE(observe_cluster);
TROUPE_INSTANTIATE(snapshot);
#undef TROUPE_INSTANTIATE

kv::subscription<kv::changes> client::watch(kv::key_range keys, std::int64_t start_revision,
                                            const kv::call_options& options) const {
  return call(kv::watch{std::move(keys), start_revision}, options);
}

kv::subscription<kv::changes> client::follow(kv::key_range keys,
                                             const kv::call_options& options) const {
  return call(kv::follow{std::move(keys)}, options);
}

} // namespace troupe
