#include "actors/api/recipe/relayed_renewals.hpp"

#include "actors/edge/protocol/answer_status.hpp"
#include "messages/proto/relay.pb.h"
#include "storage/requests/request_parser.hpp"

namespace troupe::recipe {

namespace {

constexpr std::size_t relayed_renewal_bytes = 512;

rpc_answer renewal_response(call_id stream, std::uint64_t id, const rpc_answer& result) {
  troupepb::RenewalResponse response;
  response.set_id(id);
  if (result.has_message) {
    response.set_response(std::string{result.message.view()});
  } else {
    const auto status = status_of(result, rpc_method::lease_keep_alive);
    response.set_code(static_cast<std::uint32_t>(status.code));
    response.set_message(status.text);
  }
  return {.call = stream,
          .has_message = true,
          .wants_writable = false,
          .message = blob{response.SerializeAsString()}};
}

} // namespace

void relayed_renewals::on(const call_event& event, call_id inner, recipe_output& out) {
  if (event.kind == call_event::what::open)
    streams_.try_emplace(event.call);
  const auto stream = streams_.find(event.call);
  if (stream == streams_.end())
    return;
  if (event.kind == call_event::what::message) {
    renew(stream, event, inner, out);
  } else if (event.kind == call_event::what::half_close) {
    stream->second.half_closed = true;
    end_if_done(stream, out);
  } else if (event.kind == call_event::what::cancel) {
    streams_.erase(stream);
  }
}

void relayed_renewals::renew(stream_map::iterator from, const call_event& event, call_id inner,
                             recipe_output& out) {
  troupepb::RenewalRequest request;
  if (auto parsed = service::parse_streamed(request, event.body.view());
      parsed.error != errc::none) {
    out.answers.push_back(refuse_with(event.call, parsed.error, std::move(parsed.detail)));
    streams_.erase(from);
    return;
  }
  const auto bytes = relayed_renewal_bytes + request.token().size();
  if (from->second.bytes + bytes > max_stream_bytes || bytes_ + bytes > max_bytes) {
    out.answers.push_back(
      renewal_response(event.call, request.id(), refuse_with(inner, errc::too_many_requests)));
    return;
  }
  from->second.bytes += bytes;
  bytes_ += bytes;
  renewals_.emplace(inner, renewal{event.call, request.id(), bytes});

  // The stream's own token and certificate must not stand in for a missing token.
  const auto metadata = std::make_shared<const call_metadata>(call_metadata{
    .token = request.token(), .remote = event.metadata ? event.metadata->remote : std::string{}});
  const auto send = [&](call_event::what kind, blob body) {
    out.inner.push_back({.kind = kind,
                         .call = inner,
                         .method = rpc_method::lease_keep_alive,
                         .body = std::move(body),
                         .metadata = metadata});
  };
  etcdserverpb::LeaseKeepAliveRequest keep_alive;
  keep_alive.set_id(request.lease());
  send(call_event::what::open, {});
  send(call_event::what::message, blob{keep_alive.SerializeAsString()});
  send(call_event::what::half_close, {});
}

void relayed_renewals::on(const rpc_answer& answer, recipe_output& out) {
  const auto node = renewals_.extract(answer.call);
  if (!node)
    return;
  const auto& answered = node.mapped();
  bytes_ -= answered.bytes;
  const auto stream = streams_.find(answered.stream);
  if (stream == streams_.end())
    return;
  stream->second.bytes -= answered.bytes;
  out.answers.push_back(renewal_response(answered.stream, answered.id, answer));
  end_if_done(stream, out);
}

void relayed_renewals::end_if_done(stream_map::iterator stream, recipe_output& out) {
  if (!stream->second.half_closed || stream->second.bytes > 0)
    return;
  out.answers.push_back({.call = stream->first, .ends = true});
  streams_.erase(stream);
}

} // namespace troupe::recipe
