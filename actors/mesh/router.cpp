#include "actors/mesh/router.hpp"

#include "actors/client/api/call_context.hpp"
#include "actors/mesh/codec.hpp"
#include "actors/mesh/name_table.hpp"
#include "actors/mesh/outgoing_calls.hpp"
#include "actors/mesh/reachability_check.hpp"
#include "actors/mesh/service_table.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace troupe::meshes {

namespace {

/// Passes each message to the part that handles it, follows the mesh's keys, and leaves.
class router {
public:
  router(router_actor::pointer self, router_config config) : context_{self, std::move(config)} {}

  ~router() {
    context_.inbox->is_closed = true;
    if (!is_leaving() && context_.self->fail_state() != caf::exit_reason::kill)
      context_.log(true, "the mesh has ended: "
                           + describe(context_.self->system(), context_.self->fail_state()));
    services_.discard();
    outgoing_.cancel();
    names_.cancel();
    context_.flush_problems();
    if (incoming_.size() == 0)
      context_.network->announce_close();
    context_.network.reset();
    for (auto& promise : leave_requests_)
      promise.deliver(kv::done{});
  }

  router(const router&) = delete;
  router& operator=(const router&) = delete;

  router_actor::behavior_type start() {
    context_.network->start(router_actor{context_.self});
    follow_keys();
    show_progress();
    return {
      [this](const frame_received& received) { on_frame(received.link, *received.content); },
      [this](proxied_message& message) {
        on_proxied(message);
        return caf::delegated<void>{};
      },
      [this](const continuation& next) {
        next.run();
        step();
      },
      [this](commit_guarded& request) {
        services_.commit(std::move(request), promise());
        return caf::delegated<kv::txn_result>{};
      },
      [this](const link_changed& change) { outgoing_.on_link_changed(change); },
      [this](const resolve_name& request) {
        names_.resolve(request, promise());
        return caf::delegated<void>{};
      },
      [this](const subscribe_to_name& request) { names_.subscribe(request); },
      [this](const publish_actor& request) {
        if (!is_leaving())
          names_.publish(request);
        provides_actors_ = true;
        step();
      },
      [this](const offer_service& request) {
        if (!is_leaving())
          services_.offer(request);
        provides_actors_ = true;
        step();
      },
      [this](leave_mesh) {
        leave();
        return caf::delegated<kv::done>{};
      },
      [this](get_status) { return status(); },
      [this](const kv::changes& update) {
        if (update.subscription == follow_)
          return on_changes(update);
        services_.for_each_reminder_sender([&](reminder_sender& each) { each.on_changes(update); });
      },
      [this](const kv::subscription_ended& ended) {
        if (ended.subscription == follow_)
          return on_follow_failed(ended.reason);
        services_.for_each_reminder_sender([&](reminder_sender& each) { each.on_ended(ended); });
      },
      [this](const kv::lease_lost& lost) {
        if (registrar_.is_own(lost.lease))
          give_up_lease(lost.reason);
      },
    };
  }

private:
  /// A process that leaves stays until no request has come for this long, because its callers may
  /// learn of the new owners a little later. Their requests would get an unknown outcome.
  static constexpr std::chrono::milliseconds quiet_period{50};

  /// A watch that resumes into a compaction looks like a restore, and restarts all actors.
  static constexpr std::chrono::seconds progress_interval{1};

  caf::response_promise promise() const {
    return context_.self->make_response_promise<caf::response_promise>();
  }

  bool is_leaving() const {
    return !leave_requests_.empty();
  }

  void step() {
    // A request would keep the actor alive after `quit`.
    if (!context_.self->has_behavior())
      return;
    if (provides_actors_ && context_.keys.revision() > 0)
      reachability_.start();
    if (is_leaving() && !services_.has_shards())
      registrar_.abandon_lease();
    registrar_.step(!services_.has_shards());
  }

  /// Several times between two renewals of the lease.
  void show_progress() {
    *context_.inbox->has_progress = true;
    context_.after(std::chrono::milliseconds{context_.options.ttl} / 6,
                   [this] { show_progress(); });
  }

  std::string problem() const {
    if (is_leaving())
      return "it is leaving";
    if (context_.keys.revision() == 0)
      return "it has not read the keys of the mesh" + context_.store_problem;
    if (provides_actors_ && !reachability_.problem().empty())
      return "it " + reachability_.problem();
    return registrar_.is_registered() ? "" : "its keys are not stored" + context_.store_problem;
  }

  mesh_status status() const {
    const auto reason = problem();
    return {.ready = reason.empty(),
            .problem = reason,
            .address = context_.network->address(),
            .incoming = incoming_.size(),
            .outgoing = outgoing_.size(),
            .waiting = outgoing_.unsent(),
            .services = services_.status(),
            .overdue_reminders = services_.overdue_reminders()};
  }

  void on_proxied(proxied_message& message) {
    if (const auto count = context_.inbox->dropped.exchange(0))
      context_.report("a one-way message failed: this process sends faster than its mesh can route",
                      count);
    const auto sender = context_.self->current_sender();
    const auto author = incoming_.author_of_call(sender);
    const bool is_urgent = context_.self->current_message_id().is_urgent_message();
    auto send = [this, depth = incoming_.depth_of_call(sender), message = std::move(message),
                 response = promise()](bool is_saved) mutable {
      --context_.inbox->messages;
      context_.inbox->bytes -= message.payload.size();
      if (is_saved)
        outgoing_.add(std::move(message), std::move(response), depth);
      else if (!response.async())
        response.deliver(refusal(kv::error_code::canceled, "the sender's state was not saved"));
    };
    // An urgent message may have overtaken an earlier snapshot of its sender.
    if (is_urgent)
      context_.after({}, [=, this] { services_.saver().hold(author, send); });
    else
      services_.saver().hold(author, std::move(send));
  }

  void on_frame(link_id link, const frame& content) {
    if (content.kind() != frame::REQUEST)
      return outgoing_.on_response(link, content);
    is_quiet_ = false;
    if (content.actor() == 0)
      return services_.serve(link, content);
    if (!reachability_.serve(link, content))
      names_.serve(link, content);
  }

  void follow_keys() {
    context_.self
      ->request(context_.store, caf::infinite, kv::follow{context_.keys.range(), progress_interval})
      .then(
        [this](kv::subscription_id id) {
          follow_ = id;
          context_.store_problem.clear();
        },
        [this](const caf::error& failure) { on_follow_failed(kv::to_error(failure)); });
  }

  void on_follow_failed(const kv::error& failure) {
    // The lease could outlast the permission, and other processes would leave shards to this one.
    if (failure.code() == kv::error_code::permission_denied && registrar_.suspend())
      give_up_lease(failure);
    context_.retry_store_call("read", failure, [this] { follow_keys(); });
  }

  void on_changes(const kv::changes& update) {
    const auto changed = context_.keys.apply(update);
    registrar_.on_changed(changed, update.reset);
    std::set<std::string> names;
    std::set<std::string> services;
    for (const auto& key : changed)
      if (key.in != mesh_key::section::processes)
        (key.in == mesh_key::section::names ? names : services).insert(key.name);
    if (update.reset) {
      if (services_.has_shards())
        context_.log(true, "restarting all singletons and shards with new fencing tokens: the "
                           "store was restored, or compacted during a lost connection");
      names_.on_changed(std::nullopt);
      services_.for_each_reminder_sender(&reminder_sender::restart);
    }
    for (const auto& name : names)
      names_.on_changed(name);
    for (const auto& name : services)
      services_.on_changed(name);
    if (!services.empty()) {
      outgoing_.on_owners_changed();
      reachability_.on_offers_changed();
    }
    step();
  }

  void give_up_lease(const kv::error& reason) {
    registrar_.abandon_lease();
    services_.on_changed(std::nullopt);
    context_.log(true, std::string{"stopping all singletons and shards: "} + reason.what());
    step();
  }

  void leave() {
    leave_requests_.push_back(promise());
    if (leave_requests_.size() > 1)
      return;
    reachability_.cancel();
    names_.unpublish_all();
    services_.withdraw();
    step();
    context_.after(clients::bounded(context_.options.stop_timeout) + std::chrono::seconds{1},
                   [this] { context_.self->quit(); });
    quit_when_quiet();
  }

  void quit_when_quiet() {
    const bool is_done = registrar_.is_idle() && incoming_.size() == 0 && outgoing_.size() == 0
                         && context_.network->is_flushed();
    if (std::exchange(is_quiet_, is_done) && is_done)
      context_.self->quit();
    else
      context_.after(quiet_period, [this] { quit_when_quiet(); });
  }

  router_context context_;
  registrar registrar_{context_};
  outgoing_calls outgoing_{context_};
  incoming_calls incoming_{context_};
  name_table names_{context_, registrar_, incoming_};
  service_table services_{context_, registrar_, incoming_};
  reachability_check reachability_{context_, registrar_, incoming_, [this] { services_.open(); }};
  std::optional<kv::subscription_id> follow_;
  std::vector<caf::response_promise> leave_requests_;
  bool provides_actors_ = false;
  bool is_quiet_ = false;
};

struct router_state {
  router_state() = default;

  std::optional<router> parts;
  static inline const char* name = "troupe.mesh";
};

router_actor::behavior_type router_behavior(router_actor::stateful_pointer<router_state> self,
                                            const std::shared_ptr<router_config>& config) {
  // A sender without a handler for a response sends an error back.
  self->set_error_handler([](const caf::error&) {});
  return self->state.parts.emplace(self, std::move(*config)).start();
}

void check_options(const mesh_options& options) {
  require(!options.prefix.empty(), "mesh_options::prefix must not be empty");
  require(options.ttl.count() > 0 && options.ttl <= std::chrono::days{1},
          "mesh_options::ttl must be from a second to a day");
  require(options.timeout.count() > 0 && options.stop_timeout.count() > 0,
          "mesh_options::timeout and stop_timeout must be positive");
  require(options.max_requests > 0 && options.window > 0 && options.max_entities > 0,
          "mesh_options::max_requests, window and max_entities must be positive");
  require(
    options.max_message_bytes >= std::size_t{64} << 10
      && options.max_message_bytes <= std::min(options.max_buffered_bytes, std::size_t{1} << 30),
    "mesh_options::max_message_bytes must be from 64 KiB to max_buffered_bytes, and at most 1 GiB");
}

} // namespace

void require(bool holds, const char* rule) {
  if (!holds)
    throw kv::error{kv::error_code::invalid_argument, rule};
}

mesh_membership spawn_router(caf::actor_system& system, router_config config) {
  check_options(config.options);
  config.run = std::max<std::uint64_t>(config.run, 1);
  const auto inbox = config.inbox = std::make_shared<router_inbox>(config);
  inbox->router = caf::actor_cast<caf::strong_actor_ptr>(
    system.spawn(router_behavior, std::make_shared<router_config>(std::move(config))));
  return mesh_membership{inbox};
}

} // namespace troupe::meshes
