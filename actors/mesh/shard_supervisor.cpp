#include "actors/mesh/shard_supervisor.hpp"

#include "actors/mesh/codec.hpp"
#include "actors/runtime/callback_scope.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <ranges>
#include <variant>

namespace troupe::meshes {

namespace {

/// Limits the writes that an actor causes if it fails whenever it starts.
constexpr std::chrono::seconds min_restart_interval{1};

bool is_write(const kv::operation& operation) {
  return std::holds_alternative<kv::put>(operation) || std::holds_alternative<kv::erase>(operation);
}

std::string label_of(const hosted_actor& actor) {
  return actor.id.empty() ? fmt::format("the singleton {:?}", actor.shard->service)
                          : fmt::format("the entity {:?} of {:?}", actor.id, actor.shard->service);
}

void send_kill(const hosted_actor& actor) {
  // The first overtakes the mailbox. An actor that awaits a response may never see it.
  for (const auto priority : {caf::message_priority::high, caf::message_priority::normal})
    actor.handle->enqueue(nullptr, caf::make_message_id(priority),
                          caf::make_message(caf::exit_msg{nullptr, caf::exit_reason::kill}),
                          nullptr);
}

} // namespace

void shard_supervisor::start(const shard_ptr& shard, const offer_service& service) {
  if (service.options.shards == 0)
    keep_running(shard, service);
  else if (const auto idle = service.options.idle_timeout; idle != kv::forever)
    sweep_idle(shard, idle - idle / 2);
}

void shard_supervisor::keep_running(const shard_ptr& shard, const offer_service& service) {
  if (shard->state != hosted_shard::phase::running)
    return;
  if (shard->actors.empty())
    spawn(shard, service, {});
  context_.after(min_restart_interval, [=, this, &service] { keep_running(shard, service); });
}

void shard_supervisor::serve(const shard_ptr& shard, const offer_service& service, link_id link,
                             const frame& request) {
  const auto found = shard->actors.find(request.entity());
  const bool is_new = found == shard->actors.end();
  // After a failure, a new actor could read its state before a write in flight takes effect.
  const bool is_open =
    shard->state == hosted_shard::phase::running
    || (shard->state == hosted_shard::phase::draining && !(is_new && shard->has_failed)
        && incoming_calls::may_be_awaited(*shard, request));
  if (!is_open || (!is_new && found->second->is_stopping))
    return calls_.ask_to_retry(link, request);
  if (is_new && actors_ >= context_.options.max_entities)
    return calls_.refuse(link, request, kv::error_code::overloaded,
                         "the process has reached max_entities");
  calls_.serve(link, request, *service.interface,
               [&] { return is_new ? spawn(shard, service, request.entity()) : found->second; });
}

shard_supervisor::actor_ptr shard_supervisor::spawn(const shard_ptr& shard,
                                                    const offer_service& service,
                                                    const std::string& id) {
  auto actor = std::make_shared<hosted_actor>(shard, id);
  try {
    actor->handle = service.spawn(context_.self->system(), ownership{actor});
  } catch (const std::exception& error) {
    context_.report(fmt::format("cannot start {}: {}", label_of(*actor), error.what()));
    return nullptr;
  }
  shard->actors.emplace(actor->id, actor);
  ++actors_;
  context_.on_exit(actor->handle,
                   [this, actor](const caf::error& reason) { on_exit(actor, reason); });
  catch_exceptions(actor);
  actor->is_starting = true;
  if (actor->state)
    saver_.load(actor);
  else
    calls_.start(actor);
  return actor;
}

void shard_supervisor::catch_exceptions(const actor_ptr& actor) {
  auto& unstarted = dynamic_cast<caf::scheduled_actor&>(*actor->handle->get());
  unstarted.set_exception_handler([this, actor](std::exception_ptr&) {
    const auto text = "unhandled exception: " + current_exception_text();
    // Ahead of the errors of the promises that the actor drops as it ends.
    actor->shard->inbox->post(
      [=, this] { fail_requests(*actor, kv::error_code::other, label_of(*actor) + ": " + text); });
    return unknown_outcome(kv::error_code::other, text);
  });
}

void shard_supervisor::fail_requests(hosted_actor& actor, kv::error_code code,
                                     const std::string& reason) {
  actor.is_stopping = true;
  saver_.close(actor);
  calls_.refuse_if_unstarted(actor, code, reason);
  calls_.fail_all(actor, code, reason);
}

void shard_supervisor::on_exit(const actor_ptr& actor, const caf::error& reason) {
  saver_.forget(*actor);
  if (!actor->handle)
    return;
  const auto text = reason ? describe(context_.self->system(), reason) : "quit";
  const bool has_crashed = reason && reason != caf::exit_reason::user_shutdown;
  const auto problem = fmt::format("{} has ended: {}", label_of(*actor), text);
  if (actor->commits > 0 || ((has_crashed || actor->id.empty()) && actor->has_own_writes))
    restart(actor->shard, problem);
  else if (has_crashed && actor->shard->state < hosted_shard::phase::killed)
    context_.report(problem);
  fail_requests(*actor, kv::error_code::other, "the actor has ended: " + text);
  remove(actor);
}

void shard_supervisor::remove(const actor_ptr& actor) {
  const auto& shard = actor->shard;
  saver_.close(*actor);
  actor->handle = nullptr;
  shard->actors.erase(actor->id);
  --actors_;
  if (shard->state != hosted_shard::phase::running && shard->actors.empty())
    finish_stop(shard);
}

void shard_supervisor::sweep_idle(const shard_ptr& shard, std::chrono::milliseconds interval) {
  if (shard->state != hosted_shard::phase::running)
    return;
  for (const auto& [id, actor] : shard->actors)
    if (actor->requests == 0 && actor->commits == 0 && !actor->is_stopping
        && ++actor->idle_sweeps > 2)
      stop(actor);
  context_.after(interval, [=, this] { sweep_idle(shard, interval); });
}

void shard_supervisor::stop(const actor_ptr& actor) {
  calls_.stop_when_idle(*actor);
  context_.after(context_.options.stop_timeout, [=, this] {
    if (!actor->handle)
      return;
    send_kill(*actor);
    context_.after(context_.options.timeout, [=, this] {
      if (actor->handle)
        restart(actor->shard, label_of(*actor) + " does not stop");
    });
  });
}

void shard_supervisor::commit(commit_guarded request, caf::response_promise promise) {
  const auto actor = request.owner;
  auto& shard = *actor->shard;
  auto& txn = request.txn;
  if (!actor->handle || shard.state >= hosted_shard::phase::killed)
    return promise.deliver(refusal(kv::error_code::lock_lost, "the actor has been stopped"));
  const auto id = ++last_commit_;
  shard.commits[id] = std::move(promise);
  ++actor->commits;
  const auto respond = [actor, id](auto response) {
    --actor->commits;
    if (auto waiting = actor->shard->commits.extract(id))
      waiting.mapped().deliver(std::move(response));
  };
  const auto on_error = [=, this,
                         handles_refusal = request.handles_refusal](const caf::error& failure) {
    if (const auto reason = kv::to_error(failure);
        reason.code() != kv::error_code::lock_lost && (!handles_refusal || !is_refusal(reason)))
      fail(actor, "a transaction", reason);
    respond(failure);
  };
  if (actor->commits > 1)
    return on_error(
      refusal(kv::error_code::invalid_argument, "its previous commit has not finished"));
  if (std::ranges::any_of(txn.on_failure, is_write))
    return on_error(
      refusal(kv::error_code::invalid_argument, "the guard cannot protect a write in `otherwise`"));
  run_guarded({actor->shard}, std::move(txn), [=](caf::expected<kv::txn_result> result) {
    if (result)
      respond(std::move(*result));
    else
      on_error(result.error());
  });
}

void shard_supervisor::run_guarded(const std::vector<shard_ptr>& shards, kv::txn txn,
                                   const std::function<void(caf::expected<kv::txn_result>)>& done) {
  std::int64_t earlier = 0;
  for (const auto& shard : shards) {
    // The read tells a failed guard from another failed condition.
    txn.when(shard->guard).otherwise(kv::get{shard->key});
    if (context_.fencing)
      txn.when(kv::lease_of(shard->key) == shard->lease);
    earlier = std::max(earlier, shard->revision);
  }
  const auto on_result = [=, this](kv::txn_result& result) {
    // A restored etcd may keep its ID, and the history of the mesh's keys.
    if (result.revision < earlier)
      context_.self->send(
        router_actor{context_.self},
        kv::lease_lost{
          shards.front()->lease,
          kv::error{kv::error_code::lock_lost, "the store was restored: its revision has fallen"}});
    for (const auto& shard : shards | std::views::reverse) {
      shard->revision = result.revision;
      if (result.succeeded)
        continue;
      const auto& lock = std::get<kv::get_result>(result.results.back()).found;
      if (!lock || lock->create_revision != shard->token || lock->lease != shard->lease)
        kill(shard, "the process is no longer the owner");
      result.results.pop_back();
    }
    done(std::move(result));
  };
  const auto on_error = [=, this](const caf::error& failure) {
    if (const auto reason = kv::to_error(failure); reason.code() == kv::error_code::lock_lost)
      for (const auto& shard : shards)
        kill(shard, reason.what());
    done(failure);
  };
  context_.self->request(context_.store, caf::infinite, std::move(txn)).then(on_result, on_error);
}

void shard_supervisor::fail(const actor_ptr& actor, const char* step, const kv::error& failure) {
  if (!actor->handle)
    return;
  const auto text = fmt::format("{} of {} failed: {}", step, label_of(*actor), failure.what());
  saver_.close(*actor);
  stop(actor);
  fail_requests(*actor, failure.code(), text);
  // After `no_space` the write is no longer in flight, and the key could not be created again.
  if (failure.outcome() == kv::outcome::unknown && failure.code() != kv::error_code::no_space)
    restart(actor->shard, text);
  else
    context_.report(text);
}

void shard_supervisor::restart(const shard_ptr& shard, const std::string& reason) {
  shard->has_failed = true;
  if (shard->state != hosted_shard::phase::running)
    return;
  context_.report(fmt::format("restarting {:?}: {}", shard->key, reason));
  drain(shard);
}

void shard_supervisor::drain(const shard_ptr& shard) {
  if (begin_stop(shard, hosted_shard::phase::draining))
    calls_.drain(*shard);
}

void shard_supervisor::kill(const shard_ptr& shard, const std::string& reason) {
  if (!begin_stop(shard, hosted_shard::phase::killed))
    return;
  for (const auto& [id, actor] : shard->actors) {
    send_kill(*actor);
    calls_.fail_all(*actor, kv::error_code::lock_lost, "the actor was killed: " + reason);
  }
  for (auto& [id, promise] : std::exchange(shard->commits, {}))
    promise.deliver(unknown_outcome(kv::error_code::lock_lost, reason));
}

void shard_supervisor::discard(const shard_ptr& shard, const std::string& reason) {
  kill(shard, reason);
  while (!shard->actors.empty())
    remove(actor_ptr{shard->actors.begin()->second});
}

bool shard_supervisor::begin_stop(const shard_ptr& shard, hosted_shard::phase next) {
  if (shard->state >= next)
    return false;
  if (std::exchange(shard->state, next) != hosted_shard::phase::running)
    return true;
  if (shard->actors.empty())
    finish_stop(shard);
  else
    context_.after(context_.options.stop_timeout, [=, this] {
      if (!shard->actors.empty())
        context_.report(fmt::format(
          "killing {} actors of {:?} with {} requests: they did not stop within stop_timeout",
          shard->actors.size(), shard->key, shard->requests()));
      discard(shard, "it did not stop within stop_timeout");
    });
  return true;
}

void shard_supervisor::finish_stop(const shard_ptr& shard) {
  const auto delay = shard->has_failed ? shard->started + min_restart_interval - context_.now()
                                       : std::chrono::nanoseconds{0};
  context_.after(std::chrono::ceil<std::chrono::milliseconds>(delay), [=, this] {
    kill(shard, "the shard has stopped");
    shard->state = hosted_shard::phase::stopped;
    on_stopped_(shard->service);
  });
}

} // namespace troupe::meshes
