#include "actors/mesh/outgoing_calls.hpp"

#include "actors/client/api/call_context.hpp"
#include "actors/mesh/codec.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <utility>

namespace troupe::meshes {

namespace {

std::string label_of(const destination& to) {
  return to.entity ? fmt::format("{:?}[{:?}]", to.name, to.entity->substr(0, max_name_bytes))
                   : fmt::format("{:?}", to.name);
}

} // namespace

void outgoing_calls::add(proxied_message message, caf::response_promise promise) {
  using enum kv::error_code;
  const auto& limits = context_.options;
  call added{std::move(message.to), message.type, std::move(promise)};
  if (message.type == nullptr || !message.payload)
    return fail(
      std::move(added), invalid_argument,
      "cannot serialize the message; actor handles and unsafe message types cannot be sent");
  if (const auto& id = added.to.entity; id && (id->empty() || id->size() > max_name_bytes))
    return fail(std::move(added), invalid_argument, "an entity's id must have 1 to 1024 bytes");
  const auto bytes = message.payload->size();
  if (bytes > limits.max_message_bytes)
    return fail(std::move(added), too_large, "the message exceeds max_message_bytes");
  if (calls_.size() >= limits.max_requests || payload_bytes_ + bytes > limits.max_buffered_bytes)
    return fail(std::move(added), overloaded, "this process has too many requests in progress");

  const auto id = ++last_id_;
  added.deadline = context_.now() + clients::bounded(limits.timeout);
  added.request.set_id(id);
  added.request.set_payload(std::move(*message.payload));
  added.request.set_actor(added.to.actor);
  added.request.set_service(added.to.name);
  added.request.set_entity(added.to.entity.value_or(""));
  added.request.set_signature(added.type->hash);
  payload_bytes_ += bytes;
  auto& stored = calls_.emplace_hint(calls_.end(), id, std::move(added))->second;
  if (const auto earlier = waiting_.find(stored.to); earlier != waiting_.end()) {
    earlier->second.ids.insert(id);
  } else if (auto reason = try_send(stored)) {
    waiting_[stored.to] = {{id}, std::move(*reason)};
    schedule_retry();
  }
  if (!has_expiry_timer_)
    expire();
}

std::optional<std::string> outgoing_calls::try_send(call& unsent) {
  const auto* address = &unsent.to.address;
  unsent.request.set_run(unsent.to.run);
  if (unsent.to.actor == 0) {
    const auto* owner = context_.keys.owner_of(unsent.to.name, unsent.request.entity());
    if (owner == nullptr)
      return "no process hosts it" + context_.store_problem;
    address = &owner->record.address();
    unsent.request.set_run(owner->record.run());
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
  if (!context_.send(link, unsent.request, &unsent.type->request))
    return *address + ": the connection is full";
  unsent.sent_on = link;
  return std::nullopt;
}

void outgoing_calls::send_waiting() {
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    auto& [ids, last_reason] = it->second;
    for (; !ids.empty(); ids.erase(ids.begin()))
      if (auto reason = try_send(calls_.at(*ids.begin()))) {
        // The last failure says more than the next attempt.
        if (!reason->ends_with(link_state{}.status))
          last_reason = std::move(*reason);
        break;
      }
    it = ids.empty() ? waiting_.erase(it) : std::next(it);
  }
  if (!waiting_.empty())
    schedule_retry();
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
  send_waiting();
}

void outgoing_calls::on_link_changed(const link_changed& change) {
  auto& state = links_[change.address];
  if (!change.failure) {
    state.id = change.link;
    return send_waiting();
  }
  const auto lost = std::exchange(state, {{}, *change.failure, true}).id;
  for (auto it = calls_.begin(); it != calls_.end();) {
    const auto& [id, each] = *it++;
    // A published actor does not move, so its caller should choose another one.
    if (each.sent_on ? each.sent_on == lost
                     : each.to.actor != 0 && each.to.address == change.address)
      fail(take(id), kv::error_code::unavailable, change.address + ": " + *change.failure);
  }
  send_waiting();
  schedule_retry();
}

void outgoing_calls::on_response(link_id link, const frame& response) {
  const auto found = calls_.find(response.id());
  if (found == calls_.end() || found->second.sent_on != link)
    return;
  if (response.kind() == frame::RETRY) {
    found->second.sent_on.reset();
    auto& unsent = waiting_[found->second.to];
    unsent.ids.insert(response.id());
    unsent.reason = "its owner is not running it";
    return schedule_retry();
  }
  auto done = take(response.id());
  if (response.kind() != frame::RESULT)
    return deliver_error(done, decode_error(context_.self->system(), response.payload()));
  auto result = decode(done.type->response, response.payload());
  if (!result)
    fail(std::move(done), kv::error_code::wrong_interface, "cannot read the response");
  else if (!done.promise.async() || !result->empty())
    done.promise.deliver(std::move(*result));
}

void outgoing_calls::expire() {
  const auto now = context_.now();
  while (!calls_.empty() && calls_.begin()->second.deadline <= now) {
    const auto& [id, oldest] = *calls_.begin();
    const auto reason = oldest.sent_on ? "no response" : waiting_.at(oldest.to).reason;
    fail(take(id), kv::error_code::timeout, "timed out: " + reason);
  }
  has_expiry_timer_ = !calls_.empty();
  if (has_expiry_timer_)
    context_.after(
      std::chrono::ceil<std::chrono::milliseconds>(calls_.begin()->second.deadline - now),
      [this] { expire(); });
}

void outgoing_calls::cancel() {
  while (!calls_.empty())
    fail(take(calls_.begin()->first), kv::error_code::canceled, "this process has left the mesh");
}

outgoing_calls::call outgoing_calls::take(std::uint64_t id) {
  auto taken = std::move(calls_.extract(id).mapped());
  payload_bytes_ -= taken.request.payload().size();
  if (!taken.sent_on) {
    const auto unsent = waiting_.find(taken.to);
    unsent->second.ids.erase(id);
    if (unsent->second.ids.empty())
      waiting_.erase(unsent);
  }
  return taken;
}

void outgoing_calls::fail(call failed, kv::error_code code, const std::string& reason) {
  const auto text = failed.promise.async() ? reason : label_of(failed.to) + ": " + reason;
  deliver_error(failed, failed.sent_on ? unknown_outcome(code, text) : refusal(code, text));
}

void outgoing_calls::deliver_error(call& failed, const caf::error& error) {
  // By default, an error in response to `send` would terminate the sender.
  if (failed.promise.async())
    context_.report(fmt::format("a one-way message to {} failed: {}", label_of(failed.to),
                                describe(context_.self->system(), error)));
  else
    failed.promise.deliver(error);
}

} // namespace troupe::meshes
