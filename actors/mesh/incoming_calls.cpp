#include "actors/mesh/incoming_calls.hpp"

#include "actors/client/api/caf_error.hpp"
#include "actors/mesh/codec.hpp"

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
  auto content = decode(type->request, request.payload());
  if (!content)
    return refuse(link, request, wrong_interface, "the fields differ in " + describe(*type));
  const auto actor = receiver();
  if (!actor)
    return refuse(link, request, other, "the actor could not be started; see the log there");
  if (std::size_t{2} * actor->requests >= limits.max_requests
      || 2 * actor->request_bytes >= limits.max_buffered_bytes)
    return refuse(link, request, overloaded, "the actor has too many requests in progress");

  const call_id id{actor->handle->id(), ++last_call_};
  calls_.emplace(id, call{link, request.id(), &*type, bytes, actor});
  payload_bytes_ += bytes;
  ++actor->requests;
  actor->request_bytes += bytes;
  context_.request(actor->handle, std::move(*content),
                   [this, id](const caf::message& response) { finish(id, response); });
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
  if (!std::exchange(actor.is_stopping, true) && actor.requests == 0)
    context_.self->send_exit(actor.handle, caf::exit_reason::user_shutdown);
}

void incoming_calls::fail_all(hosted_actor& actor, kv::error_code code, const std::string& reason) {
  while (actor.requests > 0)
    finish(calls_.lower_bound({actor.handle->id(), 0})->first,
           caf::make_message(unknown_outcome(code, reason)));
}

void incoming_calls::finish(call_id id, const caf::message& response) {
  const auto node = calls_.extract(id);
  if (!node)
    return;
  const auto& done = node.mapped();
  payload_bytes_ -= done.payload_bytes;
  if (const auto failure = send_result(done, response))
    send_error(done.link, done.frame_id, failure);
  auto& actor = *done.actor;
  actor.idle_sweeps = 0;
  actor.request_bytes -= done.payload_bytes;
  if (--actor.requests == 0 && actor.is_stopping)
    context_.self->send_exit(actor.handle, caf::exit_reason::user_shutdown);
}

caf::error incoming_calls::send_result(const call& done, const caf::message& response) const {
  using enum kv::error_code;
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
