#include "actors/mesh/state_saver.hpp"

#include "actors/mesh/shard_supervisor.hpp"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <utility>
#include <variant>

namespace troupe::meshes {

namespace {

/// For each lane.
constexpr std::size_t max_transactions = 8;
/// Below the defaults of --max-txn-ops and --max-request-bytes.
constexpr std::size_t max_batch_operations = 120;
constexpr std::size_t max_batch_bytes = std::size_t{512} << 10;

bool may_be_caused_by_one_actor(const kv::error& failure) {
  using enum kv::error_code;
  return failure.outcome() == kv::outcome::not_executed
         && std::ranges::contains(std::array{invalid_argument, no_space, permission_denied, other},
                                  failure.code());
}

void release_all(std::vector<state_saver::output> outputs, bool is_saved) {
  for (auto& release : outputs)
    release(is_saved);
}

} // namespace

bool state_saver::is_open(const entity& of) {
  return !of.is_closed && !of.actor->has_exit_message
         && of.actor->shard->state < hosted_shard::phase::killed;
}

state_saver::entity_ptr state_saver::find(caf::actor_id actor) const {
  const auto found = entities_.find(actor);
  return found != entities_.end() && is_open(*found->second) ? found->second : nullptr;
}

void state_saver::load(const actor_ptr& actor) {
  auto& state = *actor->state;
  const auto& service = actor->shard->service;
  state.saver = this;
  state.actor_id = actor->handle->id();
  state.key =
    fmt::format("{}state/{}:{}/{}", context_.options.prefix, service.size(), service, actor->id);
  const auto& added = entities_[state.actor_id] = std::make_shared<entity>(actor);
  added->commits.push_back({{.operations = {kv::get{state.key}}}});
  advance(added);
}

void state_saver::finish_load(const entity& of, const kv::get_result& stored) try {
  of.actor->state->load(stored.found);
  calls_.start(of.actor);
} catch (const std::exception& error) {
  supervisor_.fail(of.actor, "loading the state",
                   kv::error{kv::error_code::wrong_interface, error.what()});
}

void state_saver::hold(caf::actor_id actor, output release) {
  const auto of = find(actor);
  if (!of)
    return release(!entities_.contains(actor));
  of->outputs.push_back(std::move(release));
  request_snapshot(*of);
}

void state_saver::on_touched(caf::actor_id actor) {
  if (const auto of = find(actor)) {
    of->is_touched = true;
    request_snapshot(*of);
  }
}

void state_saver::request_snapshot(entity& of) const {
  if (!of.commits.empty() || std::exchange(of.is_snapshot_requested, true))
    return;
  of.actor->is_saving = true;
  // The actor also checks this before each request, so a long mailbox delays no response.
  of.actor->state->is_snapshot_wanted = true;
  of.actor->handle->enqueue(make_conditional(nullptr, caf::make_message_id(), {},
                                             [actor = of.actor] {
                                               actor->state->send_snapshot_if_due();
                                               return false;
                                             }),
                            context_.self->context());
}

void state_saver::on_snapshot(caf::actor_id actor, state_snapshot taken) {
  const auto of = find(actor);
  if (!of)
    return;
  const bool is_idle = of->commits.empty();
  of->is_snapshot_requested = of->is_touched = false;
  // An unchanged state needs its guard checked too, or a former owner would respond from it.
  if (!taken.operations.empty() || taken.failure || !of->outputs.empty()) {
    of->actor->is_saving = true;
    of->commits.push_back({std::move(taken), std::exchange(of->outputs, {})});
  }
  if (is_idle)
    advance(of);
}

void state_saver::advance(const entity_ptr& of) {
  if (!is_open(*of))
    return;
  auto& actor = *of->actor;
  if (!of->commits.empty()) {
    const auto& next = of->commits.front().content;
    if (next.failure)
      return supervisor_.fail(of->actor, "saving the state", kv::error{*next.failure});
    (actor.state->is_loaded && !next.operations.empty() ? writes_ : reads_).ready.push_back(of);
    return schedule_batches();
  }
  // The timers of an actor that is to stop could keep it saving for ever.
  const bool is_done = actor.is_stopping && actor.requests == 0;
  if ((of->is_touched || !of->outputs.empty()) && !std::exchange(of->has_final_snapshot, is_done))
    return request_snapshot(*of);
  actor.is_saving = false;
  calls_.exit_if_done(actor);
}

void state_saver::schedule_batches() {
  if (std::exchange(is_scheduled_, true))
    return;
  context_.after({}, [this] {
    is_scheduled_ = false;
    for (auto* each : {&reads_, &writes_})
      while (!each->ready.empty() && each->transactions < max_transactions)
        send_batch(*each);
  });
}

void state_saver::send_batch(lane& from) {
  const bool is_write = &from == &writes_;
  std::vector<entity_ptr> batch;
  std::vector<shard_supervisor::shard_ptr> shards;
  kv::txn txn;
  for (std::size_t operations = 0, bytes = 0; !from.ready.empty(); from.ready.pop_front()) {
    const auto& of = from.ready.front();
    if (!is_open(*of))
      continue;
    const auto& next = of->commits.front();
    // A guard takes two conditions. A reminder's key holds an id and a name.
    operations += next.is_alone ? max_batch_operations
                                : std::max<std::size_t>(next.content.operations.size(), 2);
    bytes += next.content.bytes + (next.content.operations.size() * 3 * max_name_bytes);
    if (!batch.empty() && (operations > max_batch_operations || bytes > max_batch_bytes))
      break;
    txn.on_success.append_range(next.content.operations);
    if (!std::ranges::contains(shards, of->actor->shard))
      shards.push_back(of->actor->shard);
    of->actor->commits += is_write ? 1 : 0;
    batch.push_back(of);
  }
  if (batch.empty())
    return;
  ++from.transactions;
  supervisor_.run_guarded(shards, std::move(txn), [=, this, &from](const auto& result) {
    --from.transactions;
    on_result(batch, is_write, result);
    if (!from.ready.empty())
      schedule_batches();
  });
}

void state_saver::on_result(const std::vector<entity_ptr>& batch, bool is_write,
                            const caf::expected<kv::txn_result>& result) {
  const auto failure = result ? kv::error{} : kv::to_error(result.error());
  for (std::size_t loads = 0; const auto& of : batch) {
    auto& actor = *of->actor;
    const bool is_load = !actor.state->is_loaded;
    actor.commits -= is_write ? 1 : 0;
    loads += is_load ? 1 : 0;
    if (!is_open(*of))
      continue;
    if (!result && batch.size() > 1 && may_be_caused_by_one_actor(failure)) {
      of->commits.front().is_alone = true;
    } else if (!result) {
      supervisor_.fail(of->actor, is_load ? "loading the state" : "saving the state",
                       is_write ? failure : kv::error{failure.code(), failure.what()});
    } else if (result->succeeded) { // Otherwise another shard has lost its key.
      auto done = std::move(of->commits.front());
      of->commits.pop_front();
      if (is_load)
        finish_load(*of, std::get<kv::get_result>(result->results.at(loads - 1)));
      release_all(std::move(done.outputs), true);
    }
    advance(of);
  }
}

void state_saver::close(const hosted_actor& actor) {
  const auto found = actor.state ? entities_.find(actor.state->actor_id) : entities_.end();
  if (found == entities_.end())
    return;
  auto& of = *found->second;
  of.is_closed = true;
  of.actor->is_saving = false;
  for (auto& each : std::exchange(of.commits, {}))
    release_all(std::move(each.outputs), false);
  release_all(std::exchange(of.outputs, {}), false);
}

void state_saver::forget(const hosted_actor& actor) {
  close(actor);
  if (actor.state)
    entities_.erase(actor.state->actor_id);
}

} // namespace troupe::meshes
