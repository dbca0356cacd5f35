#include "actors/mesh/incoming_calls.hpp"

#include "actors/client/api/caf_error.hpp"
#include "actors/mesh/codec.hpp"
#include "actors/mesh/reminder_key.hpp"
#include "actors/mesh/response_forwarder.hpp"
#include "actors/mesh/state_saver.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe::meshes {

namespace {

frame response_frame(frame::Kind kind, std::uint64_t id, std::string payload = {}) {
  frame response;
  response.set_kind(kind);
  response.set_id(id);
  response.set_payload(std::move(payload));
  return response;
}

/// Returns null unless the call is a request that an actor has delegated.
const delivery* delegated_request(const caf::strong_actor_ptr& sender) {
  const auto* forwarder = sender ? dynamic_cast<const response_forwarder*>(sender->get()) : nullptr;
  return forwarder != nullptr ? forwarder->request.get() : nullptr;
}

} // namespace

void incoming_calls::serve(link_id link, const frame& request, const interface_type& interface,
                           const std::function<std::shared_ptr<hosted_actor>()>& receiver) {
  using enum kv::error_code;
  const auto& limits = context_.options;
  const auto bytes = request.payload().size();
  if (calls_.size() >= limits.max_requests || payload_bytes_ + bytes > limits.max_buffered_bytes)
    return refuse(link, request, overloaded, "the process has too many requests in progress");
  const auto type = std::ranges::find(interface.signatures, request.signature(), &signature::hash);
  if (type == interface.signatures.end())
    return refuse(link, request, wrong_interface, "the actor's interface lacks this message");
  const bool may_match = request.layout() == 0 || request.layout() == type->layout;
  auto content = may_match ? decode(type->request, request.payload()) : std::nullopt;
  if (!content)
    return refuse(link, request, wrong_interface, "the fields differ in " + describe(*type));
  if (is_reminder(*type))
    content->get_mutable_as<reminder>(0).attempt = std::max(request.attempt(), 1U);
  const auto actor = receiver();
  if (!actor)
    return refuse(link, request, other, "the actor could not be started; see the log there");
  if (std::size_t{2} * actor->requests >= limits.max_requests
      || 2 * actor->request_bytes >= limits.max_buffered_bytes)
    return refuse(link, request, overloaded, "the actor has too many requests in progress");
  std::string key;
  std::optional<reminder> due;
  if (is_reminder(*type) && request.attempt() > 0 && actor->shard) {
    due = content->get_as<reminder>(0);
    key = reminder_key(actor->shard->reminders, due->due, actor->id, due->name);
    const auto all = calls_of(*actor);
    const auto same = std::ranges::find(all, key, [](const auto& each) { return each.second.key; });
    if (same != all.end() && same->second.frame_id == request.id() && same->second.link == link)
      return; // Its sender only checks that it is not lost.
    if (same != all.end() || done_keys_.contains(key))
      return ask_to_retry(link, request);
  }

  const call_id id{actor->handle->id(), ++last_call_};
  const auto depth = std::min(request.depth(), max_depth);
  auto& added = calls_[id] = {link,  request.id(), &*type,
                              bytes, actor,        std::make_shared<delivery>(id.first, depth)};
  payload_bytes_ += bytes;
  ++actor->requests;
  actor->request_bytes += bytes;
  if (const auto& shard = actor->shard) {
    auto& counts = shard->requests_by_depth;
    counts.resize(std::max<std::size_t>(counts.size(), depth + 1));
    ++counts[depth];
  }
  added.held = make_conditional(
    response_forwarder::make(
      context_.inbox, [this, id](const caf::message& response) { on_response(id, response); },
      added.state),
    context_.self->new_request_id(caf::message_priority::normal), std::move(*content),
    admission_of(added, request.begin_within_ms(), std::move(due)));
  added.key = std::move(key);
  if (!added.key.empty())
    read_key(id, added);
  else if (!actor->is_starting)
    enqueue(id, added);
}

std::function<bool()> incoming_calls::admission_of(const call& request,
                                                   std::uint64_t begin_within_ms,
                                                   std::optional<reminder> due) const {
  const auto begin_by = begin_within_ms > 0 && begin_within_ms <= UINT32_MAX
                          ? context_.now() + std::chrono::milliseconds{begin_within_ms}
                          : time_point::max();
  return [begin_by, due = std::move(due), state = request.state, actor = request.actor,
          inbox = context_.inbox] {
    if (!inbox->has_progress->load(std::memory_order_relaxed))
      *inbox->has_progress = true;
    if (actor->state)
      actor->state->send_snapshot_if_due();
    state->is_overdue = inbox->steady_now() > begin_by;
    if (state->is_overdue || !state->begin())
      return false;
    state->is_obsolete = due && actor->state && !actor->state->begin_reminder(*due, state);
    return !state->is_obsolete;
  };
}

void incoming_calls::read_key(call_id id, call& request) {
  request.is_reading_key = true;
  const auto end = [=, this, actor = request.actor](const std::optional<caf::message>& response) {
    const auto found = calls_.find(id);
    if (found == calls_.end())
      return;
    found->second.is_reading_key = false;
    if (response)
      finish(id, *response);
    release(*actor);
  };
  context_.self->request(context_.store, caf::infinite, kv::get{request.key})
    .then(
      [end](const kv::get_result& stored) {
        end(stored.found ? std::nullopt : std::optional{caf::message{}});
      },
      [end](const caf::error& failure) { end(caf::make_message(failure)); });
}

void incoming_calls::release(const hosted_actor& actor) {
  if (actor.is_starting)
    return;
  bool is_behind_read = false;
  for (auto& [id, each] : calls_of(actor)) {
    is_behind_read = is_behind_read || each.is_reading_key;
    if (each.held && (each.key.empty() || !is_behind_read))
      enqueue(id, each);
  }
}

void incoming_calls::enqueue(call_id id, call& request) {
  const auto& actor = *request.actor;
  actor.handle->enqueue(std::move(request.held), context_.self->context());
  request.is_in_handler = is_reminder(*request.type) && actor.shard && !actor.state;
  if (!request.is_in_handler)
    return;
  // Directly behind the reminder, so that it does not wait for later requests.
  context_.after_mailbox(actor.handle, [this, id] {
    const auto found = calls_.find(id);
    if (found == calls_.end())
      return;
    found->second.is_in_handler = false;
    if (const auto& response = found->second.response)
      finish_as_owner(id, *found->second.actor->shard, *response);
  });
}

std::ranges::subrange<incoming_calls::call_map::iterator>
incoming_calls::calls_of(const hosted_actor& actor) {
  if (actor.requests == 0)
    return {calls_.end(), calls_.end()};
  const auto id = actor.handle->id();
  return {calls_.lower_bound({id, 0}), calls_.lower_bound({id + 1, 0})};
}

void incoming_calls::start(const std::shared_ptr<hosted_actor>& actor) {
  context_.after_mailbox(actor->handle, [this, actor] {
    actor->is_starting = false;
    release(*actor);
  });
}

caf::actor_id incoming_calls::author_of_call(const caf::strong_actor_ptr& sender) const {
  if (!sender || sender->home_system != &context_.self->system())
    return 0;
  const auto* delegated = delegated_request(sender);
  return delegated != nullptr ? delegated->receiver : sender->id();
}

std::uint32_t incoming_calls::depth_of_call(const caf::strong_actor_ptr& sender) const {
  if (!sender || calls_.empty())
    return 0;
  if (const auto* delegated = delegated_request(sender))
    return delegated->depth + 1;
  std::uint32_t depth = 0;
  // The requests of an actor that is starting wait for its calls too.
  for (auto it = calls_.lower_bound({sender->id(), 0});
       it != calls_.end() && it->first.first == sender->id()
       && (it->second.held || it->second.state->has_begun());
       ++it)
    depth = std::max(depth, it->second.state->depth + 1);
  return depth;
}

// The least depth in progress never falls, so a drain ends under any load.
bool incoming_calls::may_be_awaited(const hosted_shard& shard, const frame& request) {
  return shard.requests(std::min(request.depth(), max_depth)) > 0;
}

void incoming_calls::refuse(link_id link, const frame& request, kv::error_code code,
                            const std::string& reason) const {
  send_error(
    link, request.id(),
    refusal(code, fmt::format("{:?} at {}: {}", request.service().substr(0, max_name_bytes),
                              context_.network->address(), reason)));
}

void incoming_calls::ask_to_retry(link_id link, const frame& request) const {
  context_.send(link, response_frame(frame::RETRY, request.id()));
}

void incoming_calls::stop_when_idle(hosted_actor& actor) const {
  actor.is_stopping = true;
  exit_if_done(actor);
}

void incoming_calls::exit_if_done(hosted_actor& actor) const {
  if (actor.is_stopping && actor.requests == 0 && !actor.is_saving
      && !std::exchange(actor.has_exit_message, true))
    context_.self->send_exit(actor.handle, caf::exit_reason::user_shutdown);
}

void incoming_calls::drain(const hosted_shard& shard) {
  for (const auto& [id, actor] : shard.actors)
    withdraw_all(*actor);
  if (shard.state == hosted_shard::phase::draining && shard.requests() == 0)
    for (const auto& [id, actor] : shard.actors)
      stop_when_idle(*actor);
}

void incoming_calls::withdraw_all(const hosted_actor& actor) {
  const auto all = calls_of(actor);
  // From the last, so that the actor cannot begin a request after it has skipped an earlier one.
  for (auto& [id, each] : all | std::views::reverse)
    each.state->withdraw();
  for (auto it = all.begin(); it != all.end();)
    if (const auto each = it++; !each->second.state->has_begun())
      send_back(each);
}

void incoming_calls::send_back(call_map::iterator withdrawn) {
  const auto& request = withdrawn->second;
  if (request.actor->shard)
    context_.send(request.link, response_frame(frame::RETRY, request.frame_id));
  else
    send_error(request.link, request.frame_id,
               refusal(kv::error_code::actor_not_found, "the actor has ended"));
  remove(withdrawn);
}

void incoming_calls::refuse_if_unstarted(hosted_actor& actor, kv::error_code code,
                                         const std::string& reason) {
  const auto all = calls_of(actor);
  if (actor.has_served || all.empty() || !all.front().second.state->withdraw())
    return;
  send_error(all.front().second.link, all.front().second.frame_id, refusal(code, reason));
  remove(all.begin());
}

void incoming_calls::fail_all(hosted_actor& actor, kv::error_code code, const std::string& reason) {
  withdraw_all(actor);
  while (actor.requests > 0)
    finish(calls_of(actor).front().first, caf::make_message(unknown_outcome(code, reason)));
}

void incoming_calls::on_response(call_id id, const caf::message& response) {
  const auto found = calls_.find(id);
  if (found == calls_.end())
    return;
  auto& request = found->second;
  if (request.state->is_overdue) {
    send_error(request.link, request.frame_id,
               refusal(kv::error_code::overloaded, "waited too long in the actor's mailbox"));
    remove(found);
  } else if (request.state->withdraw()) {
    // The actor has ended. The supervisor of a shard learns why, and decides.
    if (!request.actor->shard)
      send_back(found);
  } else if (const auto& state = request.actor->state) {
    state->saver->hold(
      state->actor_id,
      [this, id, held = request.state->is_obsolete ? caf::message{} : response](bool is_saved) {
        if (is_saved) // Otherwise the actor is ending, which fails its requests.
          finish(id, held);
      });
  } else if (request.is_in_handler) {
    // The response deletes the reminder, so it waits for the commits that the handler has started.
    request.response = response;
  } else if (is_reminder(*request.type) && request.actor->shard) {
    // The code that delivered the promise may have started a commit too.
    context_.after_mailbox(request.actor->handle, [=, this, shard = request.actor->shard] {
      finish_as_owner(id, *shard, response);
    });
  } else {
    finish(id, response);
  }
}

// A former owner would find that the reminder does not fit its state, and commit nothing.
void incoming_calls::finish_as_owner(call_id id, const hosted_shard& shard,
                                     const caf::message& response) {
  const auto fail = [=, this](const caf::error& failure) {
    finish(id, caf::make_message(failure));
  };
  context_.self
    ->request(context_.store, caf::infinite, kv::txn{}.when(shard.guard).then(kv::get{shard.key}))
    .then(
      [=, this](const kv::txn_result& result) {
        if (result.succeeded)
          finish(id, response);
        else
          fail(refusal(kv::error_code::lock_lost, "the process is no longer the owner"));
      },
      fail);
}

void incoming_calls::finish(call_id id, const caf::message& response) {
  const auto found = calls_.find(id);
  if (found == calls_.end())
    return;
  const auto& done = found->second;
  if (const auto failure = send_result(done, response))
    send_error(done.link, done.frame_id, failure);
  else if (!done.key.empty() && done_keys_.insert(done.key).second)
    context_.after(std::chrono::seconds{2}, [this, key = done.key] { done_keys_.erase(key); });
  done.actor->has_served = true;
  remove(found);
}

void incoming_calls::remove(call_map::iterator done) {
  const auto node = calls_.extract(done);
  const auto& request = node.mapped();
  auto& actor = *request.actor;
  payload_bytes_ -= request.payload_bytes;
  actor.idle_sweeps = 0;
  actor.request_bytes -= request.payload_bytes;
  --actor.requests;
  exit_if_done(actor);
  if (const auto& shard = actor.shard) {
    --shard->requests_by_depth[request.state->depth];
    // The shard may have admitted many calls that none of its remaining requests waits for.
    if (shard->state == hosted_shard::phase::draining
        && shard->requests(request.state->depth + 1) == 0)
      context_.after({}, [this, shard] { drain(*shard); });
  }
}

caf::error incoming_calls::send_result(const call& done, const caf::message& response) const {
  using enum kv::error_code;
  if (response.match_elements<caf::error>() && !response.get_as<caf::error>(0)
      && done.type->response.matches({}))
    return send_result(done, {}); // A typed promise of void has no other way to succeed.
  if (response.match_elements<caf::error>() && response.get_as<caf::error>(0)) {
    const auto& failure = response.get_as<caf::error>(0);
    if (failure.category() != clients::error_category)
      return failure;
    // Its outcome is that of a call which the actor made. This request has run.
    const auto nested = kv::to_error(failure);
    return unknown_outcome(nested.code(), nested.what());
  }
  auto payload = done.type->response.matches(response) ? encode(response) : std::nullopt;
  if (!payload)
    return unknown_outcome(invalid_argument,
                           "cannot serialize the response of " + describe(*done.type));
  if (payload->size() > context_.options.max_message_bytes)
    return unknown_outcome(too_large, "the response exceeds max_message_bytes");
  if (!context_.send(done.link, response_frame(frame::RESULT, done.frame_id, std::move(*payload)),
                     &done.type->response))
    return unknown_outcome(overloaded, "the response was dropped because the connection is full");
  return {};
}

void incoming_calls::send_error(link_id link, std::uint64_t frame_id,
                                const caf::error& failure) const {
  auto& system = context_.self->system();
  auto payload = encode_error(system, failure);
  if (payload.size() > context_.options.max_message_bytes)
    payload = encode_error(system, {failure.code(), failure.category()});
  context_.send(link, response_frame(frame::ERROR, frame_id, std::move(payload)));
}

} // namespace troupe::meshes
