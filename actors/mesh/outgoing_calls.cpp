#include "actors/mesh/outgoing_calls.hpp"

#include "actors/client/api/call_context.hpp"
#include "actors/mesh/codec.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <utility>
#include <vector>

namespace troupe::meshes {

namespace {

std::string label_of(const destination& to) {
  return to.entity ? fmt::format("{:?}[{:?}]", to.name, to.entity->substr(0, max_name_bytes))
                   : fmt::format("{:?}", to.name);
}

} // namespace

void outgoing_calls::add(proxied_message message, caf::response_promise promise,
                         std::uint32_t depth) {
  using enum kv::error_code;
  const auto& limits = context_.options;
  const auto id = ++last_id_;
  const auto limit = clients::bounded(message.timeout);
  auto& added = calls_[id] = {queues_.try_emplace(std::move(message.to)).first, message.type,
                              std::move(promise), message.sent + limit, limit / 5};
  auto& [to, waiting] = *added.to;
  added.request.set_id(id);
  added.request.set_payload(std::move(message.payload));
  count(added);
  if (added.type == nullptr)
    return fail(
      id, invalid_argument,
      "cannot serialize the message; actor handles and unsafe message types cannot be sent");
  if (to.entity && (to.entity->empty() || to.entity->size() > max_name_bytes))
    return fail(id, invalid_argument, "an entity's id must have 1 to 1024 bytes");
  if (added.request.payload().size() > limits.max_message_bytes)
    return fail(id, too_large, "the message exceeds max_message_bytes");

  added.request.set_actor(to.actor);
  added.request.set_service(to.name);
  added.request.set_entity(to.entity.value_or(""));
  added.request.set_signature(added.type->hash);
  added.request.set_layout(added.type->layout);
  added.request.set_depth(depth);
  added.request.set_attempt(to.attempt);
  added.request.set_callback_address(to.callback_address);
  if (to.attempt > 0) {
    added.deadline = time_point::max();
    repeat_frame_later(id);
  } else {
    deadlines_.emplace(added.deadline, id);
  }
  send_queue(waiting);
  if (const auto& unsent = loads_[std::nullopt];
      !added.sent_on
      && (unsent.calls > limits.max_requests || unsent.bytes > limits.max_buffered_bytes))
    fail(id, overloaded, "too many messages are waiting: " + waiting.reason);
  schedule_expiry();
}

void outgoing_calls::repeat_frame_later(std::uint64_t id) {
  context_.after(context_.options.timeout, [this, id] {
    const auto found = calls_.find(id);
    if (found == calls_.end())
      return;
    if (const auto& open = found->second; open.sent_on)
      context_.send(*open.sent_on, open.request, &open.type->request);
    repeat_frame_later(id);
  });
}

std::optional<std::string> outgoing_calls::try_send(call& unsent) {
  const auto& limits = context_.options;
  const auto& [to, waiting] = *unsent.to;
  if (waiting.is_paused)
    return "its owner is not running it";
  if (waiting.sent - waiting.sent_to_former_owners >= limits.window)
    return "the actor has not responded to earlier messages";
  const auto left = unsent.deadline - context_.now();
  if (left.count() <= 0)
    return waiting.reason.empty() ? "this process was too busy to send it" : waiting.reason;
  const auto* address = &to.address;
  unsent.request.set_run(to.run);
  if (to.actor == 0) {
    const auto* owner = context_.keys.owner_of(to.name, unsent.request.entity());
    if (owner == nullptr)
      return "no process hosts it" + context_.store_problem;
    address = &owner->record.address();
    unsent.request.set_run(owner->record.run());
    unsent.lease = owner->lease;
  }
  auto link = local_link;
  if (unsent.request.run() != context_.run) {
    const auto [found, is_new] = links_.try_emplace(*address);
    if (is_new)
      context_.network->connect(*address);
    const auto& state = found->second;
    if (!state.id)
      return *address + ": " + state.status;
    link = *state.id;
  }
  if (!unsent.promise.async() && to.attempt == 0) {
    const auto limit = std::max(left - unsent.time_to_respond, left / 2);
    unsent.request.set_begin_within_ms(
      static_cast<std::uint64_t>(std::max<std::int64_t>(limit / std::chrono::milliseconds{1}, 1)));
  }
  // Half, so that one sender alone stays within the share of one actor at the receiver.
  const auto sent = loads_.contains(link) ? loads_[link] : load{};
  if (2 * sent.calls >= limits.max_requests || 2 * sent.bytes >= limits.max_buffered_bytes
      || !context_.send(link, unsent.request, &unsent.type->request))
    return *address + ": the connection is full";
  uncount(unsent);
  unsent.sent_on = link;
  count(unsent);
  return std::nullopt;
}

void outgoing_calls::send_queue(queue& waiting) {
  while (!waiting.unsent.empty())
    if (auto reason = try_send(calls_.at(*waiting.unsent.begin()))) {
      // The last failure says more than the next attempt.
      if (waiting.reason.empty() || !reason->ends_with(link_state{}.status))
        waiting.reason = std::move(*reason);
      return schedule_retry();
    }
}

// A draining shard serves only nested calls, which must not wait behind a window of others.
void outgoing_calls::send_nested(queue& waiting) {
  std::vector<call*> nested;
  for (const auto id : waiting.unsent)
    if (auto& each = calls_.at(id); each.request.depth() > 0)
      nested.push_back(&each);
  std::ranges::stable_sort(nested, std::greater{},
                           [](const call* each) { return each->request.depth(); });
  for (auto* each : nested)
    if (try_send(*each))
      return;
}

void outgoing_calls::take_back(call& sent) {
  uncount(sent);
  sent.sent_on.reset();
  sent.has_former_owner = false;
  count(sent);
}

void outgoing_calls::send_waiting() {
  for (auto& [to, waiting] : queues_) {
    if (std::exchange(waiting.is_paused, false))
      send_nested(waiting);
    send_queue(waiting);
  }
}

void outgoing_calls::schedule_retry() {
  if (retry_timer_)
    return;
  if (context_.now() - last_retry_ > max_retry_delay)
    retry_delay_ = min_retry_delay;
  retry_timer_ = ++last_timer_;
  context_.after(retry_delay_, [this, timer = retry_timer_] {
    if (retry_timer_ != timer)
      return;
    retry_timer_.reset();
    last_retry_ = context_.now();
    retry_delay_ = std::min(2 * retry_delay_, max_retry_delay);
    std::erase_if(links_, [](const auto& link) { return link.second.has_failed; });
    send_waiting();
  });
}

void outgoing_calls::on_owners_changed() {
  // The new owner may learn of the change a moment later.
  if (std::exchange(retry_delay_, min_retry_delay) != min_retry_delay)
    retry_timer_.reset();
  for (auto& [id, each] : calls_) {
    auto& [to, waiting] = *each.to;
    if (!each.sent_on || to.actor != 0 || each.has_former_owner)
      continue;
    const auto* owner = context_.keys.owner_of(to.name, each.request.entity());
    each.has_former_owner = owner == nullptr || owner->lease != each.lease;
    waiting.sent_to_former_owners += each.has_former_owner ? 1 : 0;
    if (each.has_former_owner && !std::exchange(checks_former_owners_, true))
      context_.after({}, [this] { check_former_owners({}); });
  }
  send_waiting();
}

// The delay is for the last responses of a process that leaves, which its keys may overtake.
void outgoing_calls::check_former_owners(const std::set<lease_id>& ended) {
  std::set<lease_id> awaited;
  for (auto it = calls_.begin(); it != calls_.end();)
    if (const auto& [id, each] = *it++; each.has_former_owner && ended.contains(each.lease))
      fail(id, kv::error_code::lock_lost, "the lease of its owner has ended");
    else if (each.has_former_owner)
      awaited.insert(each.lease);
  checks_former_owners_ = !awaited.empty();
  if (checks_former_owners_) {
    for (const auto& [key, entry] : context_.keys.entries())
      awaited.erase(entry.lease);
    context_.after(std::chrono::seconds{2}, [this, awaited] { check_former_owners(awaited); });
  }
  send_waiting();
}

void outgoing_calls::on_link_changed(const link_changed& change) {
  auto& state = links_[change.address];
  if (!change.failure) {
    state.id = change.link;
    return send_waiting();
  }
  const auto lost = std::exchange(state, {{}, *change.failure, true});
  for (auto it = calls_.begin(); it != calls_.end();) {
    auto& [id, each] = *it++;
    if (lost.is_closing && each.sent_on == lost.id)
      take_back(each);
    // A published actor does not move, so its caller should choose another one.
    if (each.sent_on ? each.sent_on == lost.id
                     : each.to->first.actor != 0 && each.to->first.address == change.address)
      fail(id, kv::error_code::unavailable, change.address + ": " + *change.failure);
  }
  send_waiting();
  schedule_retry();
}

void outgoing_calls::on_response(link_id link, const frame& response) {
  if (response.kind() == frame::CLOSING) {
    for (auto& [address, state] : links_)
      state.is_closing = state.is_closing || state.id == link;
    return;
  }
  const auto found = calls_.find(response.id());
  if (found == calls_.end() || found->second.sent_on != link)
    return;
  auto& [id, answered] = *found;
  auto& waiting = answered.to->second;
  if (response.kind() == frame::RETRY) {
    take_back(answered);
    waiting.is_paused = true;
    return send_queue(waiting);
  }
  // Under lasting overload, each call would otherwise be sent just before its deadline.
  const auto is_late = [this](const call& next) {
    return next.deadline - context_.now() < next.time_to_respond;
  };
  while (!waiting.unsent.empty() && is_late(calls_.at(*waiting.unsent.begin())))
    fail(*waiting.unsent.begin(), kv::error_code::overloaded, "waited too long: " + waiting.reason);
  const bool has_more = !waiting.unsent.empty();
  if (response.kind() != frame::RESULT)
    finish(id, decode_error(context_.self->system(), response.payload()));
  else if (auto result = decode(answered.type->response, response.payload()))
    finish(id, std::move(*result));
  else
    fail(id, kv::error_code::wrong_interface, "cannot read the response");
  if (has_more)
    send_queue(waiting);
}

void outgoing_calls::schedule_expiry() {
  if (deadlines_.empty() || deadlines_.begin()->first >= next_expiry_)
    return;
  next_expiry_ = deadlines_.begin()->first;
  context_.after(std::chrono::ceil<std::chrono::milliseconds>(next_expiry_ - context_.now()),
                 [this, due = next_expiry_] {
                   if (due == next_expiry_)
                     expire();
                 });
}

void outgoing_calls::expire() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= context_.now()) {
    const auto id = deadlines_.begin()->second;
    const auto& oldest = calls_.at(id);
    const auto reason = oldest.sent_on ? "no response" : oldest.to->second.reason;
    if (!oldest.sent_on && !oldest.promise.async())
      context_.report(fmt::format("cannot send to {}: {}", label_of(oldest.to->first), reason));
    fail(id, kv::error_code::timeout, "timed out: " + reason);
  }
  next_expiry_ = time_point::max();
  schedule_expiry();
}

void outgoing_calls::cancel() {
  while (!calls_.empty())
    fail(calls_.begin()->first, kv::error_code::canceled, "this process has left the mesh");
}

void outgoing_calls::count(const call& added) {
  auto& total = loads_[added.sent_on];
  ++total.calls;
  total.bytes += added.request.payload().size();
  if (added.sent_on)
    ++added.to->second.sent;
  else
    added.to->second.unsent.insert(added.request.id());
}

void outgoing_calls::uncount(const call& removed) {
  auto& total = loads_.at(removed.sent_on);
  total.bytes -= removed.request.payload().size();
  if (--total.calls == 0 && removed.sent_on)
    loads_.erase(removed.sent_on);
  removed.to->second.sent_to_former_owners -= removed.has_former_owner ? 1 : 0;
  if (removed.sent_on)
    --removed.to->second.sent;
  else
    removed.to->second.unsent.erase(removed.request.id());
}

void outgoing_calls::fail(std::uint64_t id, kv::error_code code, const std::string& reason) {
  const auto& failed = calls_.at(id);
  const auto text = failed.promise.async() ? reason : label_of(failed.to->first) + ": " + reason;
  finish(id, failed.sent_on ? unknown_outcome(code, text) : refusal(code, text));
}

void outgoing_calls::finish(std::uint64_t id, caf::expected<caf::message> response) {
  const auto node = calls_.extract(id);
  auto& done = node.mapped();
  // By default, an error in response to `send` would terminate the sender.
  if (done.promise.async() && !response)
    context_.report(fmt::format("a one-way message to {} failed: {}", label_of(done.to->first),
                                describe(context_.self->system(), response.error())));
  else if (!done.promise.async() || !response->empty())
    done.promise.deliver(std::move(response));
  deadlines_.erase({done.deadline, id});
  uncount(done);
  if (const auto& rest = done.to->second; rest.sent == 0 && rest.unsent.empty())
    queues_.erase(done.to);
}

} // namespace troupe::meshes
