#include "actors/client/api/caf_error.hpp"
#include "actors/client/api/client_runtime.hpp"
#include "actors/runtime/log/log.hpp"

#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/sec.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <fmt/format.h>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <troupe/client_actor.hpp>
#include <type_traits>
#include <utility>

namespace troupe::clients {

/// From the event loop to the client actor: code that handles the progress of an operation.
struct operation_progress {
  std::function<void()> run;
};

} // namespace troupe::clients

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::clients::operation_progress)

namespace troupe::clients {

namespace {

using progress_sink = caf::typed_actor<caf::reacts_to<operation_progress>>;
using client_service = recipe_actor::extend_with<progress_sink>;

/// The event loop's way to the actor. It has a handle only while the actor has operations. So the
/// loop never uses an actor system that has ended, and never drops the actor's last reference.
class actor_inbox {
public:
  void set_receiver(progress_sink receiver) {
    const std::scoped_lock lock{mutex_};
    receiver_ = std::move(receiver);
  }

  void post(std::function<void()> run) {
    const std::scoped_lock lock{mutex_};
    if (receiver_)
      caf::anon_send(receiver_, operation_progress{std::move(run)});
  }

private:
  std::mutex mutex_;
  progress_sink receiver_;
};

/// The state of a client actor: its operations, and the actors that own them.
class client_host {
public:
  explicit client_host(client_service::pointer self) : self_{self} {}

  ~client_host() {
    exiting_ = true;
    inbox_->set_receiver({});
    const kv::error stopped{kv::error_code::canceled, "the client actor has exited",
                            kv::outcome::unknown};
    for (auto& [id, entry] : entries_) {
      runtime->cancel(id);
      report_end(id, entry, stopped);
    }
  }

  client_host(const client_host&) = delete;
  client_host& operator=(const client_host&) = delete;

  template <class Request>
  caf::delegated<typename Request::result> call(Request& request) {
    constexpr bool is_wait = std::is_same_v<Request, kv::wait_barrier>;
    const auto id = is_wait ? add(kind::wait) : add_call();
    if (is_wait && !assign_to_sender(id))
      return {};
    runtime->call(id, std::move(request), respond_to<typename Request::result>(id));
    return {};
  }

  template <class Request>
  caf::delegated<kv::subscription_id> subscribe(Request& request) {
    using update = typename Request::update;
    const auto id = add(kind::subscription);
    if (assign_to_sender(id))
      runtime->subscribe(
        id, std::move(request),
        {.on_started = in_actor<>(
           id, [id](entry& it) { take_promise(it).deliver(kv::subscription_id{id.value}); }),
         .on_update = in_actor<update>(
           id, [this, id](entry& it, update& next) { send_update(id, it, std::move(next)); }),
         .on_end = end_handler(id)});
    return {};
  }

  kv::done unsubscribe(kv::subscription_id subscription) {
    const operation_id id{subscription.value};
    if (const auto it = entries_.find(id);
        it != entries_.end() && it->second.what == kind::subscription)
      abandon(id);
    return {};
  }

  template <class Request>
  caf::delegated<typename Request::result> hold(const Request& request) {
    const auto id = add(kind::hold);
    auto on_acquired = [this, id](entry& it, const kv::granted& lease, const hold_result& place) {
      it.lease = lease.id;
      it.release = place.release;
      holds_[name_of(it.release)] = id;
      if constexpr (std::is_same_v<Request, kv::grant>)
        take_promise(it).deliver(lease);
      else if constexpr (std::is_same_v<Request, kv::claim>)
        take_promise(it).deliver(place.claim());
      else
        take_promise(it).deliver(static_cast<const typename Request::result&>(place));
    };
    if (assign_to_sender(id))
      runtime->hold(
        id, request,
        {.on_acquired = in_actor<kv::granted, hold_result>(id, on_acquired),
         .on_extended = [](time_point) {},
         .on_end = [on_end = end_handler(id)](const kv::error& reason, bool) { on_end(reason); }});
    return {};
  }

  /// Runs a holder's last request, and then releases its lease whatever the outcome.
  template <class Request>
  caf::delegated<typename Request::result> finish(Request& request) {
    const auto id = add_call();
    // The owner may exit without waiting for the response. Its revocation must not overtake the
    // request, so the runtime keeps the lease until then.
    operation_id held{};
    if (const auto found = holds_.find(name_of({request.held.lease})); found != holds_.end()) {
      held = found->second;
      remove(held);
    }
    runtime->finish(runtime->new_id(), held, std::move(request),
                    respond_to<typename Request::result>(id));
    return {};
  }

  caf::delegated<kv::done> release(kv::release& request) {
    const auto found = holds_.find(name_of(request));
    if (found == holds_.end())
      return call(request);
    const auto held = found->second;
    const auto id = add_call();
    if (auto& it = entries_.at(held); it.owner != entries_.at(id).promise.source())
      report_end(held, it, kv::error{kv::error_code::canceled, "another actor released the lease"});
    remove(held);
    runtime->release(held, request, respond_to<kv::done>(id));
    return {};
  }

  void on_owner_exit(const caf::actor_addr& owner) {
    if (const auto exited = owned_.extract(owner))
      for (const auto id : exited.mapped()) {
        entries_.at(id).owner = nullptr;
        abandon(id);
      }
  }

  std::shared_ptr<client_runtime> runtime;

  static inline const char* name = "troupe.client";

private:
  enum class kind : std::uint8_t { call, wait, subscription, hold };

  struct entry {
    kind what;
    /// Empty once the request has its response.
    caf::response_promise promise;
    caf::strong_actor_ptr owner = {};
    lease_id lease = {};
    kv::release release = {};
  };

  /// A lock on an existing lease is named by its key, and any other hold by its lease.
  using hold_name = std::pair<lease_id, std::string>;

  static hold_name name_of(const kv::release& request) {
    return {request.key.empty() ? request.lease : lease_id{}, request.key};
  }

  static caf::response_promise take_promise(entry& it) {
    return std::exchange(it.promise, {});
  }

  operation_id add(kind what) {
    return add({what, self_->make_response_promise<caf::response_promise>()});
  }

  operation_id add(entry it) {
    if (entries_.empty())
      inbox_->set_receiver(caf::actor_cast<progress_sink>(self_));
    const auto id = runtime->new_id();
    entries_.emplace(id, std::move(it));
    return id;
  }

  operation_id add_call() {
    const auto id = add(kind::call);
    if (entries_.at(id).promise.source())
      assign_to_sender(id);
    else
      abandon(id);
    return id;
  }

  /// Drops the operation and returns false if the request is anonymous.
  bool assign_to_sender(operation_id id) {
    const auto sender = entries_.at(id).promise.source();
    if (!sender) {
      remove(id);
      return false;
    }
    entries_.at(id).owner = sender;
    auto& ids = owned_[sender->address()];
    if (ids.empty())
      self_->monitor(sender);
    ids.insert(id);
    return true;
  }

  void remove(operation_id id) {
    const auto removed = entries_.extract(id);
    holds_.erase(name_of(removed.mapped().release));
    if (const auto& owner = removed.mapped().owner) {
      const auto found = owned_.find(owner->address());
      found->second.erase(id);
      if (found->second.empty()) {
        self_->demonitor(found->first);
        owned_.erase(found);
      }
    }
    if (entries_.empty())
      inbox_->set_receiver({});
  }

  /// Ends an operation that its owner no longer needs.
  void abandon(operation_id id) {
    const auto& it = entries_.at(id);
    // A call is not canceled, because an actor may send a write and exit. It only stops keeping
    // this actor alive.
    if (it.what == kind::call)
      return runtime->after_grace_period(in_actor<>(id, [this, id](entry&) { remove(id); }));
    if (it.what == kind::hold) {
      // The new entry keeps the actor, and so the connection, while the revocation is awaited.
      const auto revocation = add(entry{kind::call, {}});
      runtime->abandon(id, it.release, respond_to<kv::done>(revocation));
    } else {
      runtime->cancel(id);
    }
    remove(id);
  }

  /// Returns a callback for the event loop. It makes the actor call `handle(entry, arguments...)`,
  /// unless the operation has been removed by then.
  template <class... Arguments, class Handler>
  std::function<void(Arguments...)> in_actor(operation_id id, Handler handle) {
    return [this, inbox = inbox_, id, handle](Arguments... arguments) {
      inbox->post([this, id, handle, ... arguments = std::move(arguments)]() mutable {
        if (const auto found = entries_.find(id); found != entries_.end())
          handle(found->second, arguments...);
      });
    };
  }

  template <class Result>
  completion<Result> respond_to(operation_id id) {
    return in_actor<result_or_error<Result>>(
      id, [this, id](entry& it, result_or_error<Result>& outcome) {
        if (!it.promise.pending())
          return remove(id);
        if (auto* result = std::get_if<Result>(&outcome))
          it.promise.deliver(std::move(*result));
        else
          it.promise.deliver(to_caf_error(std::get<kv::error>(outcome)));
        remove(id);
      });
  }

  std::function<void(kv::error)> end_handler(operation_id id) {
    return in_actor<kv::error>(id, [this, id](entry& it, const kv::error& reason) {
      report_end(id, it, reason);
      remove(id);
    });
  }

  void report_end(operation_id id, entry& it, const kv::error& reason) {
    if (it.promise.pending())
      take_promise(it).deliver(to_caf_error(reason));
    else if (it.what == kind::subscription)
      notify(it, kv::subscription_ended{{id.value}, reason},
             fmt::format("kv::subscription_ended for subscription {}", id.value));
    else if (it.what == kind::hold)
      notify(it, kv::lease_lost{it.lease, reason},
             fmt::format("kv::lease_lost for lease {:016x}", it.lease.value));
  }

  /// Terminates an owner that has no handler for `notice`: it would rely on what it has lost.
  template <class Notice>
  void notify(const entry& it, const Notice& notice, const std::string& description) {
    if (exiting_) {
      log::warn("a client actor exited while in use", {{"notification", description}});
      // CAF returns `unexpected_message` to the sender, and by default that error terminates it.
      const auto owner = caf::actor_cast<caf::actor>(it.owner);
      return caf::send_as(owner, owner, notice);
    }
    const auto owner = caf::actor_cast<caf::typed_actor<caf::reacts_to<Notice>>>(it.owner);
    const kv::error unhandled{notice.reason.code(),
                              "unhandled " + description + ": " + notice.reason.what()};
    const auto on_error = [self = self_, owner, unhandled](const caf::error& failure) {
      if (failure != caf::sec::unexpected_message)
        return;
      log::error("terminating an actor that has no handler for a notification",
                 {{"actor-id", owner.id()}, {"error", unhandled.what()}});
      self->send_exit(owner, to_caf_error(unhandled));
    };
    self_->request(owner, caf::infinite, notice).then([] {}, on_error);
  }

  template <class Update>
  void send_update(operation_id id, const entry& it, Update update) {
    update.subscription = {id.value};
    const auto subscriber = caf::actor_cast<caf::typed_actor<caf::reacts_to<Update>>>(it.owner);
    self_->request(subscriber, caf::infinite, std::move(update))
      .then([this, id] { runtime->acknowledge(id); },
            [this, id](const caf::error& failure) {
              if (const auto found = entries_.find(id); found != entries_.end()) {
                report_end(
                  id, found->second,
                  kv::error{kv::error_code::canceled, "the subscriber did not accept an update: "
                                                        + self_->system().render(failure)});
                abandon(id);
              }
            });
  }

  client_service::pointer self_;
  std::shared_ptr<actor_inbox> inbox_ = std::make_shared<actor_inbox>();
  std::map<operation_id, entry> entries_;
  std::map<caf::actor_addr, std::set<operation_id>> owned_;
  std::map<hold_name, operation_id> holds_;
  bool exiting_ = false;
};

client_service::behavior_type client_behavior(client_service::stateful_pointer<client_host> self,
                                              std::shared_ptr<client_runtime> runtime) {
  auto* host = &self->state;
  host->runtime = std::move(runtime);
  self->set_down_handler([host](const caf::down_msg& down) { host->on_owner_exit(down.source); });
  // A requester without a handler for a response sends an error back. Others still need this actor.
  self->set_error_handler([](const caf::error&) {});
  return {
    [host](kv::put& request) { return host->call(request); },
    [host](kv::get& request) { return host->call(request); },
    [host](kv::range& request) { return host->call(request); },
    [host](kv::erase& request) { return host->call(request); },
    [host](kv::txn& request) { return host->call(request); },
    [host](kv::compact& request) { return host->call(request); },
    [host](kv::watch& request) { return host->subscribe(request); },
    [host](kv::follow& request) { return host->subscribe(request); },
    [host](kv::observe_election& request) { return host->subscribe(request); },
    [host](kv::observe_cluster& request) { return host->subscribe(request); },
    [host](const kv::unsubscribe& request) { return host->unsubscribe(request.subscription); },
    [host](const kv::grant& request) { return host->hold(request); },
    [host](const kv::lock& request) { return host->hold(request); },
    [host](const kv::campaign& request) { return host->hold(request); },
    [host](kv::release& request) { return host->release(request); },
    [host](kv::proclaim& request) { return host->call(request); },
    [host](kv::get_election& request) { return host->call(request); },
    [host](kv::hold_barrier& request) { return host->call(request); },
    [host](kv::wait_barrier& request) { return host->call(request); },
    [host](kv::get_cluster& request) { return host->call(request); },
    [host](kv::add_member& request) { return host->call(request); },
    [host](kv::remove_member& request) { return host->call(request); },
    [host](kv::promote_member& request) { return host->call(request); },
    [host](kv::move_leader& request) { return host->call(request); },
    [host](const kv::semaphore& request) { return host->hold(request); },
    [host](const kv::read_lock& request) { return host->hold(request); },
    [host](const kv::write_lock& request) { return host->hold(request); },
    [host](const kv::enter_barrier& request) { return host->hold(request); },
    [host](const kv::claim& request) { return host->hold(request); },
    [host](kv::enqueue& request) { return host->call(request); },
    [host](kv::leave_barrier& request) { return host->finish(request); },
    [host](kv::acknowledge& request) { return host->finish(request); },
    [](operation_progress& progress) { progress.run(); },
  };
}

} // namespace

} // namespace troupe::clients

namespace troupe {

kv::error kv::to_error(const caf::error& failure) {
  if (failure && failure.category() == caf::atom("system"))
    return error{failure == caf::sec::request_timeout ? error_code::timeout : error_code::other,
                 "CAF: " + caf::to_string(static_cast<caf::sec>(failure.code())), outcome::unknown};
  const auto& context = failure ? failure.context() : caf::message{};
  if (!failure || failure.category() != clients::error_category
      || !context.match_elements<std::string, bool>())
    return error{error_code::other, caf::to_string(failure), outcome::unknown};
  return error{static_cast<error_code>(failure.code()), context.get_as<std::string>(0),
               context.get_as<bool>(1) ? outcome::unknown : outcome::not_executed};
}

recipe_actor with_recipes(const client_actor& store) {
  return caf::actor_cast<recipe_actor>(store);
}

client_actor spawn_client(caf::actor_system& system, const client& store) {
  return system.spawn(clients::client_behavior, clients::client_runtime::of(store));
}

} // namespace troupe
